/* `zkr break` never lets a holder's znode go while the holder may still work. See docs/design/break.md and src/kit/lock_break.cpp.
 *
 * A waiter takes over as soon as the znode is gone. Any time may pass between two steps, which covers pauses, partitions, late writes
 * and a command that is killed. Another client overwrites the znode's data up to OVERWRITES times.
 *
 * FORCED     The operator has given --lease, with the holder's real timeout. Otherwise the command's idea of it is too short.
 * CLAIM      The holder leads a claim election, so `version` is that of the epoch znode, and a successor uses the same path. */

#define LEASE T /* In steps. A slow clock has used up the margin. */
#define PATIENCE (FORCED && !NO_PATIENCE -> T + T / 10 : T / 2)
#define COUNT_DOWN(timer) timer = (timer > 0 -> timer - 1 : 0)

mtype = { first, nobody, successor };
mtype owner = first;
byte version;
bool marked;

byte lease = LEASE; /* The holder may work until this runs out, even after it has learned of the break. */
byte renewal;       /* The lease that the renewal in flight can prove. */
byte patience;

inline delete_znode() { assert(owner == first && lease == 0); owner = nobody }
inline extend() { lease = (lease > 0 && renewal > lease -> renewal : lease) }

active proctype holder() {
  byte known;

renew:
  atomic {
    renewal = LEASE;
    if
    :: owner != first || (CLAIM && version != known) -> renewal = 0; goto rejected
    :: else -> if :: version == known -> goto passed :: else fi
    fi
  }
  atomic { /* The check has failed on the version, so the holder reads its znode. */
    if :: marked -> renewal = 0; goto rejected :: else -> known = version fi
  }

passed:
  atomic { if :: extend() :: skip /* The reply is lost. */ fi; renewal = 0; goto renew }

rejected:
  if
  :: goto renew /* The reply is lost. */
  :: atomic { /* Another transaction, or the failed check itself, extends the lease. */
       NO_CHECK_BEFORE_RENEWAL && owner == first -> renewal = LEASE; extend(); renewal = 0; goto renew
     }
  :: d_step { NO_KEPT_ZNODE && owner == first -> delete_znode() }
  :: skip
  fi
}

active proctype command() {
  byte seen;

ask:
#if CLAIM
  seen = version;
  if :: owner == first :: else -> goto done fi;
  atomic { if :: version == seen -> version++; patience = PATIENCE :: else -> goto ask fi }
  patience == 0;
  seen = version;
  if :: owner == first :: else -> goto done fi;
  seen = (NO_EPOCH_FIRST -> version : seen);
#else
  atomic { if :: owner == first -> marked = true; version++; seen = version; patience = PATIENCE :: else -> goto done fi }
  if :: version != seen -> goto ask :: patience == 0 fi;
#endif
  atomic {
    if
    :: (FORCED || NO_GIVING_UP) && owner != nobody && (version == seen || NO_VERSION_IN_DELETION) -> delete_znode()
    :: else -> marked = false; version = version + !CLAIM
    fi
  }

done:
  skip
}

active proctype environment() {
  byte overwrites;
  do
  :: d_step { COUNT_DOWN(lease); COUNT_DOWN(renewal); COUNT_DOWN(patience) }
  :: lease = 0 /* The holder releases. */
  :: d_step { owner == first && lease == 0 -> delete_znode() } /* The holder deletes its znode, or the session expires. */
  :: d_step { CLAIM && owner == nobody -> owner = successor; version++ }
  :: d_step { overwrites < OVERWRITES -> overwrites++; marked = false; version++ }
  od
}
