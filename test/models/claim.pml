/* A claim election has one leader at most, and leaves no claim unattended. See recipes/claim_election/PROTOCOL.md.
 *
 * Each candidate has its own session, sends up to CLAIMS claims, and may be cancelled. Up to LOSSES writes lose their reply. The servers
 * may apply such a write at any later time, or never. An operator may rewrite the epoch once, as `zkr break` does. The election runs
 * without a guard, as it does if the ACL allows none. */

#define NOBODY 255

mtype = { claim, raise, resign, delete, applied, rejected, lost };
typedef write { mtype kind; byte sender, expects };

byte owner = NOBODY; /* The session that owns the leader znode. */
byte epoch;          /* The version of the epoch znode. */
byte leaders, losses;
write late[LOSSES];

/* The client's records, by which the stray search judges the leader znode. */
bool may_own[CANDIDATES], in_doubt[CANDIDATES], search_due[CANDIDATES];

inline apply(operation, session, version) {
  result = applied;
  if
  :: operation == claim && owner == NOBODY && (epoch == version || NO_VERSION_IN_CLAIM) -> owner = session; epoch++
  :: operation == raise && epoch == version -> epoch++
  :: operation == resign && owner != NOBODY && (epoch == version || NO_VERSION_IN_RESIGNATION) -> owner = NOBODY
  :: operation == delete && owner != NOBODY -> owner = NOBODY
  :: else -> result = rejected
  fi
}

inline send(what, expected) {
  if
  :: apply(what, me, expected)
  :: losses < LOSSES ->
     late[losses].kind = what; late[losses].sender = me; late[losses].expects = expected;
     losses++; search_due[me] = true; result = lost
  fi
}

active [CANDIDATES] proctype candidate() {
  byte me = _pid, claims, seen;
  mtype result;

look:
  atomic { result = 0; if :: claims < CLAIMS -> claims++; seen = epoch :: claims = 0; seen = 0; goto done fi }
  if :: owner == NOBODY :: else -> goto look fi;
  atomic {
    send(claim, seen);
    if
    :: result == applied -> may_own[me] = true; goto lead
    :: result == rejected -> goto look
    :: result == lost -> may_own[me] = true; in_doubt[me] = true
    fi
  }

  /* Another version of the epoch, or any answer to the raise, proves that the lost claim can no longer be applied. */
  do :: result == lost && epoch == seen && !NO_RAISE -> atomic { send(raise, seen) } :: else -> break od;
  atomic {
    in_doubt[me] = false; result = 0;
    if
    :: owner != me -> may_own[me] = false; goto look
    :: owner == me && epoch == seen + 1
    :: owner == me -> goto examine /* There is no proof, or the campaign is cancelled. */
    fi
  }

lead:
  atomic { leaders++; assert(leaders == 1); seen++ }
  leaders--;

give_up:
  atomic { send(resign, seen); seen = 0; if :: result == applied -> may_own[me] = false; goto look :: else -> result = 0 fi }

examine:
  seen = epoch;
  atomic { if :: owner != me -> may_own[me] = false; goto look :: else fi }
#if NO_EPOCH_FIRST
  seen = epoch;
#endif
  goto give_up;

done:
  skip
}

/* A client that has reconnected searches at any time, and its deletion has no condition. The first option also stands for any other
 * read of the leader znode by that client. */
active [CANDIDATES] proctype stray_search() {
  byte me = _pid - CANDIDATES;
  mtype result;
end:
  do
  :: d_step { owner != me && may_own[me] && (!in_doubt[me] || NO_SPARED_CLAIM) -> may_own[me] = false }
  :: atomic {
       search_due[me] && owner == me && !may_own[me] -> search_due[me] = false;
       if :: send(delete, 0); result = 0 :: skip /* The search came too early. */ fi
     }
  od
}

active [LOSSES] proctype late_write() {
  byte i = _pid - 2 * CANDIDATES;
  mtype result;
end:
  atomic {
    late[i].kind != 0;
    if :: apply(late[i].kind, late[i].sender, late[i].expects) :: skip fi;
    late[i].kind = 0; late[i].sender = 0; late[i].expects = 0; result = 0
  }
}

active proctype operator() { epoch++ }

/* Spin reports an invalid end state if the leader znode is left when nothing more can happen. */
active proctype nothing_is_left() { timeout && owner == NOBODY }
