/* A lock with a reservation has one holder at most, and the reservation stays while its owner relies on it.
 * See recipes/mutex/PROTOCOL.md.
 *
 * The queue has an earlier holder, the owner of the reservation, and WAITERS contenders of release 0.6.0. These take their turn without
 * a listing and trust release marks, as in queue.pml. The owner runs up to CALLS commands (reserve, a step, release) in any order, each
 * in a new process, and all with the same ID. Any of them may be killed at any point. Up to LOSSES of their writes, and the deletion by
 * a waiter that finds the reservation idle, stay on their way for any time, even after their session. The idle limit may seem to have
 * passed at any time, so no clock is trusted.
 *
 * A znode is a bit, whose position is its sequence number. A reservation has the number of the contender that it replaces, but another
 * name, so it has its own bit, just above. */

#define WITHOUT(set, part) ((set) & ~(part))
#define PADS (NO_PADS -> 0 : (NO_SECOND_PAD -> 1 : 2))

int children = 1, next_znode = 2; /* The first znode is that of the earlier holder. */
int mark;
byte holders = 1; /* The contenders and the steps that work. */
byte joined;
int last_token = 1;

int reserved; /* The latest reservation, which exists while it is among the children. */
int token;
byte version, steps;
bool step_runs;
bool relied_on; /* The owner has been told that it has the lock, and has not called release or been idle since. */

/* The writes that are on their way. */
byte losses, calls;
int late_join, late_own, late_znodes, late_step, late_touch, late_release, late_expiry;
byte release_version, expiry_version;
int strays;       /* The znodes of a late join. They go with their session, or by the search for strays. */
byte stray_steps; /* Likewise. They count in `steps`. */

#define EXISTS(znode) ((children & (znode)) != 0)

inline take_last(set, znode) {
  znode = next_znode;
  do :: znode != 0 && !(set & znode) -> znode = znode >> 1 :: else -> break od;
  set = WITHOUT(set, znode)
}

inline begin_work(token) {
  assert(holders == 0 && token >= last_token);
  holders++; last_token = token
}

/* One transaction creates the contender and its pads. */
inline join_with_pads(all) {
  all = next_znode | (PADS > 0 -> next_znode << 2 : 0) | (PADS > 1 -> next_znode << 3 : 0);
  children = children | all; next_znode = next_znode << (2 + PADS)
}

/* One transaction creates the reservation, and deletes the contender and its pads. */
inline convert(own, all) {
  if
  :: (children & all) == all || (NO_PADS_IN_CONVERSION && EXISTS(own)) || NO_ATOMIC_CONVERSION ->
     reserved = own << 1; version = 0; children = WITHOUT(children, all) | reserved;
     token = (NO_INHERITED_TOKEN -> next_znode : own)
  :: else
  fi
}

inline remove(znode, at, any_version) {
  if
  :: EXISTS(znode) && (steps == 0 || NO_CHILD) && (version == at || any_version) -> children = WITHOUT(children, znode)
  :: else
  fi
}

active proctype earlier_holder() {
  atomic { holders--; if :: mark = 1 :: skip fi; children = WITHOUT(children, 1) }
}

active [WAITERS] proctype waiter() {
  int own, rest, predecessor, second, third;
  atomic { joined == _pid - 1 -> joined++; own = next_znode; children = children | own; next_znode = next_znode << 1 }
list:
  atomic { rest = children & (own - 1); take_last(rest, predecessor); take_last(rest, second); take_last(rest, third); rest = 0 }
wait:
  atomic {
    if
    :: second == 0 && !EXISTS(predecessor) -> assert(!relied_on); begin_work(own); predecessor = 0
    :: second != 0 && !EXISTS(second) && (mark & (predecessor | second | third)) ->
       predecessor = WITHOUT(predecessor, mark); second = 0; third = 0; goto wait
    :: predecessor = 0; second = 0; third = 0; /* A watch fires, or the contender gives up. */
       if :: goto list :: children = WITHOUT(children, own); own = 0; goto done fi
    fi
  }
  atomic { holders--; if :: mark = own :: skip fi; children = WITHOUT(children, own); own = 0 }
done:
}

/* Two processes of the owner may run at once, as when a step is retried while its first runner is cut off. */
active [PROCESSES] proctype owner() {
  int own, all, found;
  byte seen;
  bool loses;
next:
  atomic {
    own = 0; all = 0; seen = 0; loses = false;
    found = children & reserved; /* The listing may be stale when it is used. */
    if
    :: calls < CALLS -> calls++;
       if :: losses < LOSSES -> losses++; loses = true :: skip fi;
       if
       :: found == 0 && next_znode < (1 << 16) -> goto reserve
       :: found != 0 -> goto adopt
       :: found != 0 -> goto step
       :: found != 0 -> seen = version; goto release
       fi
    :: found = 0; goto done
    fi
  }

reserve:
  atomic {
    if
    :: loses && !late_join -> late_join = 1; goto next
    :: own = next_znode; join_with_pads(all)
    fi
  }
  atomic {
    if
    :: !(children & (own - 1))
    :: children = WITHOUT(children, all); goto next /* It is killed, its session expires, or it gives up. */
    fi
  }
  atomic { /* Before the conversion arrives, the session may expire, or an operator may delete the pads. */
    if :: children = WITHOUT(children, all) :: children = WITHOUT(children, WITHOUT(all, own)) :: skip fi
  }
  atomic {
    if
    :: loses && !late_own -> late_own = own; late_znodes = all
    :: else -> convert(own, all); if :: EXISTS(own << 1) -> relied_on = true :: else fi
    fi
  }
  atomic { children = WITHOUT(children, all); goto next } /* After a failure or a lost reply, it withdraws and starts again. */

adopt:
  atomic {
    if
    :: loses && !late_touch -> late_touch = found
    :: EXISTS(found) -> version = version + !NO_WRITE_AT_ADOPTION; relied_on = true
    :: skip
    fi;
    goto next
  }

step:
  atomic {
    if
    :: loses && !late_step -> late_step = found; goto next
    :: EXISTS(found) -> steps++
    :: !EXISTS(found) && NO_MISSING_PARENT_ERROR -> children = children | found; steps++
    :: !EXISTS(found) && !NO_MISSING_PARENT_ERROR -> goto next
    fi
  }
  atomic { /* The steps form an ordinary queue, which queue.pml checks. */
    if
    :: !step_runs || NO_QUEUE_OF_STEPS -> step_runs = true; version = version + !NO_WRITE_AT_ENTRY; relied_on = true; begin_work(token)
    :: steps--; goto next
    fi
  }
  atomic { /* The step ends, or it is killed. lease.pml shows that its znode stays until then. */
    holders--; step_runs = false; steps--;
    if :: version++ :: skip fi;
    goto next
  }

release:
  atomic {
    if :: version == seen && EXISTS(found) -> relied_on = false :: else fi; /* A release gives up what was there when it began. */
    if
    :: loses && !late_release -> late_release = found; release_version = seen
    :: else -> remove(found, seen, NO_VERSION_IN_RELEASE)
    fi;
    goto next
  }
done:
}

active proctype expiry() {
end:
  do
  :: d_step { EXISTS(reserved) && steps == 0 && !late_expiry && EXPIRES ->
       relied_on = false; late_expiry = reserved; expiry_version = version }
  od
}

active proctype servers() {
end:
  do
  :: atomic { late_join && !strays -> late_join = 0; if :: next_znode < (1 << 16) -> join_with_pads(strays) :: skip fi }
  :: d_step { strays -> children = WITHOUT(children, strays); strays = 0 }
  :: atomic { late_own -> convert(late_own, late_znodes); late_own = 0; late_znodes = 0 }
  :: d_step { late_step -> if :: EXISTS(late_step) -> steps++; stray_steps++ :: else fi; late_step = 0 }
  :: d_step { stray_steps -> stray_steps--; steps-- }
  :: d_step { late_touch -> version = version + EXISTS(late_touch); late_touch = 0 }
  :: d_step { late_release -> remove(late_release, release_version, NO_VERSION_IN_RELEASE); late_release = 0; release_version = 0 }
  :: d_step { late_expiry -> remove(late_expiry, expiry_version, NO_VERSION_IN_EXPIRY); late_expiry = 0; expiry_version = 0 }
  od
}

/* Spin reports an invalid end state if anything but a reservation without a limit is left when nothing more can happen. */
active proctype nothing_is_left() { timeout && WITHOUT(children, (EXPIRES -> 0 : reserved)) == 0 }
