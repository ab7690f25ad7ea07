/* Pauses and handoffs of a leader election (recipes/leader_election/PROTOCOL.md). The model checks three properties:
 *
 * - After `pause` has returned, only the paused ID begins a term, until somebody decides to end the pause.
 * - After the leader has accepted a handoff, the next term is the successor's, unless the successor leaves or a pause begins.
 * - When nothing more happens, a candidate leads and no request is left.
 *
 * There are N candidates (2 or 3) with different IDs and no priorities. Together, they leave and rejoin LEAVES times, and lose their
 * connection DROPS times. A process may stall between any two steps. With OLD, the last candidate has no key, like one of release 0.7.0:
 * it waits for a flag that it lists, but does not watch for one, and never steps aside. An operator calls `pause` or `resume` CALLS times,
 * and LOSSES of these calls leave a late copy. An expiry is the same write as `resume`, so the model trusts no clock. With HANDOFF, another
 * client requests one handoff.
 *
 * A reply follows all earlier events, so a candidate reads only while its channel is empty. A znode is represented by its sequence number,
 * which also serves as its fencing token. lease.pml shows that a term ends before its znode is deleted. */

#define IS_OLD(c) (OLD && (c) == N - 1)
#define IS_AHEAD(a, b) (znode[a] != 0 && znode[a] < znode[b])
#define AHEAD_OF(c) (IS_AHEAD(0, c) + IS_AHEAD(1, c) + IS_AHEAD(2, c))
#define IS_FIRST(c) (znode[c] != 0 && AHEAD_OF(c) == 0)
#define EXISTS(z) (znode[0] == (z) || znode[1] == (z) || znode[2] == (z))
#define EMPTY (znode[0] + znode[1] + znode[2] == 0)
#define HAS_OLD (OLD && znode[N - 1] != 0)

mtype = { gone, flag, children, listing, arming, waiting, granting, leading, asked, ready, accepted };

byte znode[3], counter, last_token, leaders, leaves, drops;
byte record, records, paused_for; /* The pause exists while `record`, its unique name, is not 0. */
bool promised;                    /* `pause` has returned, and nobody has decided to end that pause. */
bool resumed;                     /* `resume` has returned, and `pause` has not been called since. */
mtype stage;                      /* The stage of the handoff request, or 0 if there is none. */
byte asked_leader, successor;     /* The znodes that the request names. */
bool asked_in_pause;              /* The request was created during the present pause. */
byte heir;                        /* The znode that must get the next term. */
byte late_pause, late_pause_for, late_deletion;

chan events[N] = [3] of { mtype };
byte watched[N];
bool watches_flag[N], watches_children[N];
byte i = N;

inline children_changed() {
  for (i : 0 .. N - 1) { if :: watches_children[i] -> watches_children[i] = false; events[i]!children :: else fi }
  skip /* A loop must not end a d_step. */
}

/* A server drops the event for a znode that the watcher may not read, and forgets the watch. */
inline flag_changed() {
  for (i : 0 .. N - 1) {
    if :: watches_flag[i] -> watches_flag[i] = false; if :: !NO_COPIED_ACL -> events[i]!flag :: else fi :: else fi
  }
  children_changed()
}

inline delete_znode() {
  for (i : 0 .. N - 1) { if :: watched[i] == znode[me] -> watched[i] = 0; events[i]!gone :: else fi }
  znode[me] = 0; children_changed()
}

inline create_pause(leader, id) {
  if
  :: !record && (znode[id] == leader || NO_CHECK_OF_LEADER) -> records++; record = records; paused_for = id; heir = 0; flag_changed()
  :: else
  fi
}

inline delete_pause(name) {
  if :: record && (record == name || NO_UNIQUE_NAME) -> record = 0; paused_for = 0; asked_in_pause = false; flag_changed() :: else fi
}

inline forget() {
  do :: events[me]?_ :: empty(events[me]) -> break od;
  state = 0; predecessor = 0; is_next = false; is_clear = false; follows_flag = false; accepts = false; yields = false;
  watched[me] = 0; watches_flag[me] = false; watches_children[me] = false
}

inline follow_flag() {
  if :: !IS_OLD(me) && !follows_flag -> follows_flag = true; watches_flag[me] = !NO_WATCH; is_clear = !record :: else fi
}

proctype candidate(byte me) {
  mtype state;
  byte predecessor;
  bool is_next;      /* The predecessor was first in the last listing. */
  bool is_clear;     /* A reply has shown that there is no flag, and its watch has not fired since. */
  bool follows_flag; /* The candidate believes that it watches the flag. */
  bool accepts;      /* The leader has read the request, and its answer is in flight. */
  bool yields;
  bool was_gone, was_flagged;
end:
  do
  :: d_step { state == 0 && counter >= me -> counter++; znode[me] = counter; children_changed(); state = listing }
  :: d_step { state == listing && empty(events[me]) ->
       follow_flag();
       watched[me] = 0; predecessor = 0; is_next = AHEAD_OF(me) == 1 && !(IS_OLD(me) && record);
       for (i : 0 .. N - 1) { if :: IS_AHEAD(i, me) && znode[i] > predecessor -> predecessor = znode[i] :: else fi }
       watches_children[me] = record && (IS_OLD(me) || (predecessor == 0 && !NO_WATCH_OF_CHILDREN));
       if
       :: NO_REJOINING && record && paused_for == me && !leaders -> state = granting
       :: else ->
          if
          :: predecessor != 0 -> state = arming
          :: predecessor == 0 && (!record || paused_for == me || (IS_OLD(me) && NO_NUMBER_IN_FLAG)) -> state = granting
          :: else ->
             if
             :: !IS_OLD(me) && znode[paused_for] != 0 && !NO_STEPPING_ASIDE && !(NO_PAUSE_OVER_HANDOFF && znode[me] == successor) ->
                forget(); delete_znode()
             :: else -> state = waiting
             fi
          fi
       fi }
  :: d_step { state == arming && empty(events[me]) ->
       if
       :: EXISTS(predecessor) -> watched[me] = predecessor; state = waiting
       :: else -> state = (is_next && (is_clear || IS_OLD(me)) -> granting : listing)
       fi }
  :: d_step { events[me]?[gone] -> events[me]?_;
       if
       :: state == waiting && is_next && (is_clear || IS_OLD(me)) -> assert(!EXPECT_LISTING); state = granting
       :: else -> state = (state == waiting -> listing : state)
       fi }
  :: d_step { events[me]?[flag] -> events[me]?_;
       follows_flag = false; is_clear = is_clear && NO_DOUBT_AFTER_EVENT; state = (state == waiting -> listing : state) }
  :: d_step { events[me]?[children] -> events[me]?_; state = (state == waiting -> listing : state) }
  :: d_step { state == granting ->
       assert(leaders == 0 && znode[me] > last_token);
       assert(!promised || paused_for == me);
       assert(!heir || heir == znode[me] || !EXISTS(heir));
       heir = 0; leaders++; last_token = znode[me]; state = leading; predecessor = 0; is_next = false }
     /* Candidates watch the request, so each of the next steps becomes possible when the request changes. */
  :: d_step { state == waiting && stage == asked && !IS_OLD(me) && !record && empty(events[me]) && !NO_MAKING_WAY &&
              EXISTS(asked_leader) && EXISTS(successor) && asked_leader < znode[me] && znode[me] < successor ->
       forget(); delete_znode() }
  :: d_step { state == waiting && stage == asked && znode[me] == successor && empty(events[me]) && EXISTS(asked_leader) &&
              (AHEAD_OF(me) == 1 || NO_WAITING_TO_BE_NEXT) -> stage = ready }
  :: d_step { state == leading && HANDOFF && !IS_OLD(me) && !follows_flag && empty(events[me]) -> follow_flag() }
  :: d_step { state == leading && stage == ready && znode[me] == asked_leader && !accepts && EXISTS(successor) && empty(events[me]) &&
              (is_clear || NO_REFUSAL_IN_PAUSE) -> assert(!asked_in_pause); accepts = true }
  :: d_step { accepts -> accepts = false;
       if :: stage == ready && EXISTS(successor) -> stage = accepted; yields = true; heir = (record -> 0 : successor) :: else fi }
  :: d_step { yields -> leaders--; forget(); delete_znode() }
  :: d_step { state != 0 && leaves < LEAVES -> leaves++; leaders = leaders - (state == leading); forget(); delete_znode() }
     /* A reconnect loses the events on their way. The server then reports deletions before creations, whatever their order was. */
  :: d_step { state == waiting && drops < DROPS -> drops++;
       if :: events[me]??[gone] -> was_gone = true :: else fi;
       if :: events[me]??[flag] -> was_flagged = true :: else fi;
       if :: events[me]??[children] -> state = listing :: else fi;
       do :: events[me]?_ :: empty(events[me]) -> break od;
       if :: was_gone -> events[me]!gone :: else fi;
       if
       :: was_flagged && is_clear && !record -> watches_flag[me] = true /* A flag that came and went is never reported. */
       :: was_flagged && !(is_clear && !record) -> events[me]!flag
       :: else
       fi;
       if :: !NO_DOUBT_AT_RECONNECT -> is_clear = false; follows_flag = false; state = listing :: else fi;
       was_gone = false; was_flagged = false }
  od
}

active proctype operator() {
  byte calls, losses, leader, id, seen;
  atomic { run candidate(0); run candidate(1); if :: N == 3 -> run candidate(2) :: else fi }
next:
  atomic {
    leader = 0; id = 0; seen = record; /* The listing may be stale when it is used. */
    if
    :: calls < CALLS && !record && !stage && !HAS_OLD && !EMPTY ->
       id = IS_FIRST(1) + 2 * IS_FIRST(2);
       calls++; resumed = false; leader = znode[id]; goto pause
    :: calls < CALLS && record && !HAS_OLD -> calls++; id = paused_for; goto repeat
    :: calls < CALLS && record -> calls++; promised = false; goto resume /* `resume`, or a candidate that finds the limit passed */
    :: seen = 0; goto done
    fi
  }
pause:
  atomic {
    d_step { create_pause(leader, id) }
    if
    :: losses < LOSSES && NO_MARKER -> losses++; late_pause = leader; late_pause_for = id /* The marker makes a late copy fail. */
    :: skip
    fi;
    seen = record; leader = 0;
    if :: !record -> goto next :: else fi
  }
  atomic { /* The operator may be killed before the second listing. */
    if
    :: !HAS_OLD || NO_SECOND_LISTING -> promised = record == seen; goto next
    :: HAS_OLD && !NO_SECOND_LISTING -> goto resume
    :: goto next
    fi
  }
repeat:
  if
  :: d_step { !NO_ATOMIC_REPLACEMENT -> if :: record == seen -> records++; record = records; promised = true; children_changed() :: else fi }
  :: d_step { NO_ATOMIC_REPLACEMENT -> delete_pause(seen) }
     d_step { create_pause(znode[id], id) }
  fi;
  goto next;
resume:
  atomic {
    d_step { delete_pause(seen) }
    resumed = !record;
    if :: losses < LOSSES -> losses++; late_deletion = seen :: skip fi;
    goto next
  }
done:
}

/* Its listing may be stale, so it can create the request during a pause. */
active proctype requester() {
  byte leader, wanted;
  bool may_give_up;
  if :: HANDOFF :: else -> goto done fi;
end:
  atomic {
    !record && counter >= N && znode[0] && znode[1] && znode[N - 1];
    if :: wanted = 0 :: wanted = 1 :: N == 3 && !OLD -> wanted = 2 fi;
    leader = IS_FIRST(1) + 2 * IS_FIRST(2);
    if :: leader == wanted || IS_OLD(leader) || IS_OLD(wanted) || (HAS_OLD && IS_AHEAD(N - 1, wanted)) -> leader = 0; wanted = 0; goto done :: else fi;
    leader = znode[leader]; wanted = znode[wanted]
  }
  atomic {
    stage = asked; asked_leader = leader; successor = wanted; asked_in_pause = record; leader = 0; wanted = 0;
    if :: may_give_up = true :: skip fi
  }
end_of_request:
  d_step { /* Unless it is cancelled, the requester gives up only a request that cannot succeed. */
    may_give_up || last_token >= successor || !EXISTS(successor) || (stage != accepted && (record || !EXISTS(asked_leader))) ->
    stage = 0; asked_leader = 0; successor = 0; asked_in_pause = false; may_give_up = false
  }
done:
}

active proctype servers() {
end:
  do
  :: d_step { late_pause -> create_pause(late_pause, late_pause_for); late_pause = 0; late_pause_for = 0; assert(!resumed || !record) }
  :: d_step { late_deletion -> delete_pause(late_deletion); late_deletion = 0; assert(!promised || record) }
  od
}

/* A candidate without a key that joins during a pause keeps the paused ID out. A pause that overtakes an accepted handoff delays it. */
active proctype at_rest() {
  timeout;
  assert(leaders == 1 || (OLD && record && IS_AHEAD(N - 1, paused_for)));
  assert(stage == 0 || (stage == accepted && record))
}
