zkr_add_test(unit_kit ONE_THREAD read_batcher_test.cpp watched_trees_test.cpp LIBS zkrecipes)
