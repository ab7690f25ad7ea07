/* A task that workers assign to each other has one place, and no worker overlooks its own. See recipes/work_queue/PROTOCOL.md.
 *
 * Each worker makes one take. It may claim alone at any time, as earlier releases do, or join the waiting list. It may serve the waiting list or
 * withdraw at any time, and an operator may delete one worker's znode. One write loses its reply, and the servers may apply it at any
 * later time, or never. Accepting an assignment and putting it back are one step here, because each only replaces its znode. A round
 * may delete an entry without an assignment, and an assignment that has been read may be recalled at any later time. */

#define NOBODY 255

mtype = { join, raise_own, raise_head, withdraw, claim };
typedef write { mtype kind; byte sender, own_version, head_version, task, other; bool has_place, assigns };

byte head, head_version;
byte own_version[WORKERS];
bool has_place[WORKERS], is_deleted[WORKERS], is_done[WORKERS], has_lost;
byte owned[WORKERS]; /* How many claims and assignments a worker has. */
bool is_taken[TASKS];
bool is_assigned[WORKERS], is_recalled[WORKERS], holds[WORKERS];
write sent[WORKERS + 1]; /* The last one is the late copy. */

inline give(which, worker) {
  assert(!is_taken[which] && owned[worker] == 0 && !is_done[worker] && !is_deleted[worker]);
  is_taken[which] = true; owned[worker]++; has_place[worker] = false; head = which + 1
}

inline apply(w) {
  applied = true;
  if
  :: w.kind == join && own_version[w.sender] == w.own_version && !is_deleted[w.sender] -> has_place[w.sender] = true
  :: w.kind == raise_own && own_version[w.sender] == w.own_version -> own_version[w.sender]++
  :: w.kind == raise_head && head_version == w.head_version -> head_version++
  :: w.kind == withdraw && has_place[w.sender] -> has_place[w.sender] = false
  :: w.kind == claim && !is_deleted[w.sender] && (head_version == w.head_version || NO_HEAD_IN_SERVING) &&
     (!w.has_place || has_place[w.sender] || NO_NEED_FOR_OWN_PLACE) &&
     (w.other == NOBODY || (has_place[w.other] || NO_NEED_FOR_PLACES) && (!is_deleted[w.other] || NO_NEED_FOR_WORKERS)) ->
     head_version++; give(w.task, w.sender);
     if
     :: w.other != NOBODY && w.assigns -> give(w.task + 1, w.other); is_assigned[w.other] = true
     :: w.other != NOBODY && !w.assigns -> has_place[w.other] = false
     :: else
     fi
  :: else -> applied = false
  fi
}

inline clear(w) { w.kind = 0; w.sender = 0; w.own_version = 0; w.head_version = 0; w.task = 0; w.other = 0; w.has_place = false; w.assigns = false }

#define OWN sent[me]
#define LATE sent[WORKERS]

inline send(what) {
  OWN.kind = what; OWN.sender = me;
  if
  :: d_step { apply(OWN); lost = false }
  :: d_step {
       !has_lost -> has_lost = true; lost = true; applied = false;
       LATE.kind = what; LATE.sender = me; LATE.own_version = OWN.own_version; LATE.head_version = OWN.head_version;
       LATE.task = OWN.task; LATE.other = OWN.other; LATE.has_place = OWN.has_place; LATE.assigns = OWN.assigns
     }
  fi
}

/* Claims a task, and goes to `done` if that succeeds. */
inline try_to_claim(in_line) {
  atomic {
    head < TASKS -> OWN.task = head; OWN.head_version = head_version; OWN.has_place = in_line; OWN.other = NOBODY;
    if
    :: in_line && head + 1 < TASKS && has_place[(me + 1) % WORKERS] -> OWN.other = (me + 1) % WORKERS; OWN.assigns = true
    :: in_line && has_place[(me + 1) % WORKERS] -> OWN.other = (me + 1) % WORKERS
    :: skip
    fi
  }
  atomic { send(claim); in_doubt = lost }
  do :: lost && !NO_RAISE_OF_HEAD -> atomic { send(raise_head) } :: else -> break od;
  atomic {
    clear(OWN); lost = false;
    if :: in_doubt && owned[me] > 0 || !in_doubt && applied -> goto found :: else -> in_doubt = false; applied = false fi
  }
}

active [WORKERS] proctype worker() {
  byte me = _pid;
  bool applied, lost, in_doubt;

  if
  :: try_to_claim(false); goto empty_handed
  :: atomic { send(join); in_doubt = lost }
  fi;
  do :: lost && !NO_RAISE_OF_WORKER -> atomic { send(raise_own) } :: else -> break od;
  atomic {
    clear(OWN);
    if :: in_doubt && !has_place[me] && NO_LOOK_AFTER_JOIN -> goto empty_handed :: else -> in_doubt = false fi
  }

  do
  :: !has_place[me] -> break
  :: try_to_claim(true)
  :: atomic { send(withdraw); clear(OWN) }
     if :: applied || !lost && NO_LOOK_AFTER_WITHDRAWAL -> goto empty_handed :: else fi
  od;
  if
  :: owned[me] > 0 ->
     d_step { holds[me] = is_assigned[me] || NO_ASSIGNMENT_IN_ACCEPT; is_assigned[me] = false; assert(!(holds[me] && is_recalled[me])) }
     goto found
  :: else
  fi;

empty_handed:
  assert(owned[me] == 0);
found:
  atomic { is_done[me] = true; applied = false; lost = false; in_doubt = false }
}

active proctype late_write() {
  bool applied;
end:
  d_step { LATE.kind != 0; apply(LATE); clear(LATE); applied = false }
}

/* The workers are alike, except for the operator's victim. */
active proctype recall() {
end:
  is_assigned[1];
  d_step {
    if
    :: is_assigned[1] || NO_ASSIGNMENT_IN_RECALL -> is_assigned[1] = false; is_recalled[1] = true; owned[1] = 0; head_version++; assert(!holds[1])
    :: else
    fi
  }
}

/* The sweeper takes back only what the worker has at this moment. */
active proctype operator() { is_deleted[0] = true }
