/* A lease never outlasts its session. docs/design/leases.md has the rule, and src/client/lease/lease.cpp the code.
 *
 * A client talks to a follower, whose link to the ZooKeeper leader keeps its order and may stall in either direction for any time.
 * A lease is the longest of many proofs, so the model follows one proof, which begins at any moment. That covers every schedule of
 * renewals. The client reaches its follower without delay, because a delay would only make the session last longer. */

/* The settings are in milliseconds. */
#define T 20000
#ifndef TICK
#define TICK 2000
#endif
#ifndef DRIFT
#define DRIFT 9 /* The client's clock is wrong by up to this percentage. */
#endif
#if TICK % (2 * STEP) != 0 || T / STEP > 200
#error Half a tick must be a multiple of STEP, which must be at least 100.
#endif

#if defined(SPACING) /* A case tries another rule. */
#elif NO_SPACING
#define SPACING 0
#elif TICK_TIME && (TICK <= T / 4 || NO_QUARTER_CHECK)
#define SPACING (T / 8 + 20)
#else
#define SPACING (T / 4 + 20)
#endif
#define MARGIN (NO_MARGIN -> 0 : T / 10)

/* These times are in steps of the leader's clock. The client's clock is slow for the lease, and fast for the spacing. */
#define SESSION_STEPS (T / STEP)
#define PING_STEPS (TICK / 2 / STEP)
#define LEASE_STEPS (((T - MARGIN) * 100 / (100 - DRIFT) + STEP - 1) / STEP)
#define SPACING_STEPS (SPACING * 100 / (100 + DRIFT) / STEP)
#define COUNT_DOWN(timer) timer = (timer > 0 -> timer - 1 : 0)

mtype = { ping, activity, transaction, handshake, reply };
chan to_leader = [3] of { mtype };
chan to_follower = [3] of { mtype };
bool ping_is_last, activity_is_last; /* Equal messages in a row count as one, which keeps the queues finite. */

byte session = SESSION_STEPS; /* The time until the session expires at the current leader. */
byte next_ping = 1;
bool deposed;    /* The client's server still follows a former leader. */
bool unreported; /* The follower has seen activity that it has not reported. */

mtype = { idle, before_k1, before_k2, connecting, proven };
mtype stage = idle;
byte lease; /* What the proof promises, once it is complete. */
byte spacing;
bool in_flight;

inline send(request) { to_leader!request; activity_is_last = false; in_flight = true }

inline advance_proof() {
  if
  :: stage == connecting -> stage = (NO_TRANSACTION_AFTER_HANDSHAKE -> proven : before_k2)
  :: stage == before_k1 -> stage = (NO_SECOND_TRANSACTION -> proven : before_k2)
  :: stage == before_k2 -> stage = proven
  :: else
  fi
}

inline reconnect() {
  do :: to_leader?_ :: to_follower?_ :: empty(to_leader) && empty(to_follower) -> break od;
  ping_is_last = false; unreported = false; spacing = 0;
  send(handshake);
  if :: stage != proven -> stage = connecting; lease = LEASE_STEPS :: else fi
}

active proctype client() {
  if
  :: d_step { session == SESSION_STEPS -> stage = proven; lease = LEASE_STEPS } /* The session has just been created. */
  :: skip
  fi;
  do
  :: d_step { stage != connecting -> unreported = true } /* It sends a read or a ping. */
  :: d_step { stage == idle -> unreported = true; lease = LEASE_STEPS; spacing = SPACING_STEPS; stage = before_k1 } /* This is j. */
  :: atomic {
       (stage == before_k1 || stage == before_k2) && spacing == 0 && !in_flight ->
       if
       :: unreported = true; send(transaction)
       :: NO_LEADERS_DECISION -> advance_proof() /* The follower answers by itself, for example with `throttled`. */
       fi
     }
  :: d_step { reconnect() }
  :: d_step { deposed -> deposed = false; reconnect() }
  :: d_step { stage != idle && stage != proven && stage != connecting && !in_flight -> stage = idle; lease = 0; spacing = 0 }
  od
}

active proctype follower() {
  do
  :: d_step {
       to_follower?ping -> ping_is_last = ping_is_last && len(to_follower) > 0;
       if :: unreported && !activity_is_last -> to_leader!activity; activity_is_last = true :: else fi;
       unreported = false
     }
  :: d_step { to_follower?reply -> in_flight = false; advance_proof() }
  od
}

inline touch() { session = (session > 0 && !deposed -> SESSION_STEPS : session) }
inline answer_if(condition) { if :: condition -> to_follower!reply; ping_is_last = false :: else fi; skip }

active proctype leader() {
  do
  :: d_step { to_leader?activity -> touch(); activity_is_last = activity_is_last && len(to_leader) > 0 }
  :: d_step { to_leader?handshake -> touch(); answer_if(session > 0 || deposed) }
  :: d_step { to_leader?transaction -> answer_if(session > 0 && !deposed) } /* A forwarded request does not touch the session. */
  :: d_step { session > 0 -> deposed = true; session = SESSION_STEPS } /* A new leader starts the timeout again. */
  od
}

#define HELD (stage == proven && lease > 0 && (T >= 2 * TICK || NO_TICK_CHECK))

active proctype clock() {
  do
  :: d_step {
       assert(!HELD || session > 0);
       COUNT_DOWN(session); COUNT_DOWN(lease); COUNT_DOWN(spacing); next_ping--;
       if :: next_ping == 0 && !ping_is_last -> to_follower!ping; ping_is_last = true :: else fi;
       next_ping = (next_ping == 0 -> PING_STEPS : next_ping)
     }
  od
}
