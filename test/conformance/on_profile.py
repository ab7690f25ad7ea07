#!/usr/bin/env python3
"""Runs the conformance tests against one profile of the bundled server. Usage: on_profile.py CONFORMANCE_PROGRAM PROFILE

The tests describe Apache ZooKeeper 3.8 and 3.9. This script leaves out those that assert what the profile deliberately does
differently; profiles_test.cpp tests these differences.
"""

import os
import subprocess
import sys

KEEPERS = "keeper-25 keeper-26.1 keeper"

# (the difference, the profiles that have it, the tests that assert the behaviour of 3.8.0)
DIFFERENCES = [
    ("a request of the test's table is unknown", f"3.5 optimized-watches {KEEPERS}",
     "every_operation_needs_its_permission"),
    ("there are no persistent watches", "3.5 optimized-watches keeper-25",
     """persistent_ones_stay recursive_ones_tell_of_descendants_and_not_of_children any_kind_removes_all_kinds
        a_recursive_one_on_the_root_sees_everything a_standard_one_on_the_path_of_a_persistent_one
        set_watches2_sets_persistent_ones_without_catching_up"""),
    ("addWatch closes the connection", "3.5 keeper-25",
     "one_event_a_connection_however_many_kinds_wait_for_it every_write_has_a_zxid_also_one_that_fails_and_reads_have_none"),
    ("there is no multiRead", "3.5",
     "writes_are_no_reads reads_leave_no_watches reads_may_be_answered_beyond_the_size_of_requests reads_stand_alone"),
    ("whoAmI, getEphemerals and getAllChildrenNumber are unknown", f"3.5 {KEEPERS}",
     """who_am_i_lists_the_identities descendants_and_own_ephemerals_are_found
        malformed_requests_are_answered_and_the_connection_stays"""),
    ("events do not need READ", f"3.5 {KEEPERS}", "events_go_to_those_who_may_read"),
    ("a later watch replaces an earlier one", "3.8.4", "a_standard_one_on_the_path_of_a_persistent_one"),
    ("create2 in a multi returns a Stat", KEEPERS, "containers_and_create2_answer_in_their_way"),
    ("watches have more types", KEEPERS, "are_checked_and_removed_by_kind"),
    ("an unknown request gets no reply", KEEPERS,
     """unknown_types_are_unimplemented_and_end_the_connection types_that_servers_use_among_themselves a_check_of_its_own
        sasl_and_reconfig_are_not_there"""),
    ("every connection starts a new session, and the handshake has no read-only flag", KEEPERS,
     """the_read_only_byte_comes_back_if_it_was_sent a_client_that_has_seen_more_is_not_served may_come_byte_by_byte
        a_session_moves_to_the_connection_that_knows_its_password wrong_passwords_and_unknown_sessions_are_told_expired
        returning_without_the_read_only_byte_is_answered_without_it coming_back_costs_no_zxid_and_a_new_session_costs_one
        a_wrong_password_does_not_touch_the_session a_silent_session_ends_without_a_word a_session_outlives_its_connection"""),
    ("there are no containers and no TTL znodes", KEEPERS,
     """setting_its_data_renews_a_ttl_node a_used_container_goes_when_it_is_empty_and_an_unused_one_stays every_mode
        a_ttl_node_goes_when_it_is_childless the_type_makes_a_container_and_the_flags_make_the_rest ttls_have_bounds"""),
    ("a deletion does not change pzxid", KEEPERS, "creations_and_removals_of_children_count"),
    ("events name the root of a recursive watch", "keeper-26.1 keeper",
     """recursive_ones_tell_of_descendants_and_not_of_children one_event_a_connection_however_many_kinds_wait_for_it
        a_recursive_one_on_the_root_sees_everything set_watches2_sets_persistent_ones_without_catching_up"""),
    ("there is no create2, so a create returns no Stat or one without times", "keeper-25",
     """the_reply_to_a_write_has_its_zxid a_new_node a_sequential_child_may_be_named_by_its_number_alone create_and_get
        node_is_followed_through_its_end_and_return"""),
    ("setWatches, checkWatches and removeWatches are unknown", "keeper-25",
     "every_byte_but_0_is_true on_the_empty_path_are_not_on_the_null_path set_watches_tells_what_was_missed_and_sets_the_rest"),
]

# These suites start their own servers, so the profile has no effect on them.
INDEPENDENT = ["*profile_conformance.*", "profile_of_apache.*", "hanging_up_server.*"]


def main():
    program, profile = sys.argv[1:]
    listed = subprocess.run([program, "--gtest_list_tests"], capture_output=True, text=True, check=True).stdout.split()
    left_out = [name for _, profiles, names in DIFFERENCES if profile in profiles.split() for name in names.split()]
    if unknown := [name for name in left_out if name not in listed]:
        sys.exit(f"there are no tests with these names: {' '.join(unknown)}")
    patterns = INDEPENDENT + [f"*.{name}" for name in left_out]
    os.execve(program, [program, "--gtest_brief=1", "--gtest_filter=-" + ":".join(patterns)],
              {**os.environ, "ZKR_TEST_PROFILE": profile})


if __name__ == "__main__":
    main()
