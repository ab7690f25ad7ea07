/* Producers that serve each other's offers store each task once, within the capacity. See recipes/work_queue/PROTOCOL.md.
 *
 * Each producer puts one task. It may append the task itself at any time, as earlier releases do, or post an offer. It may serve the
 * waiting list or withdraw at any time. One write loses its reply, and the servers may apply it at any later time, or never. */

mtype = { append, post, raise, withdraw, serve };
typedef write { mtype kind; byte sender, marker_version, tail_version, room; byte offers[PRODUCERS] };

byte tail, stored; /* The version of `tasks`, and the number of its children. */
byte marker[PRODUCERS];
byte offer[PRODUCERS]; /* The marker's version in the offer's name, or 0 if there is no offer. */
bool is_stored[PRODUCERS], has_failed[PRODUCERS], has_lost;
write sent[PRODUCERS + 1]; /* The last one is the late copy. */
hidden byte i, all_exist;

inline store(owner) {
  assert(!is_stored[owner] && !has_failed[owner] && stored < CAPACITY);
  is_stored[owner] = true; stored++; marker[owner]++
}

inline apply(w) {
  all_exist = true;
  for (i : 0 .. PRODUCERS - 1) { all_exist = all_exist && (w.offers[i] == 0 || w.offers[i] == offer[i] || NO_NEED_FOR_OFFERS) }
  applied = true;
  if
  :: w.kind == append && marker[w.sender] == w.marker_version && tail == w.tail_version -> tail++; store(w.sender)
  :: w.kind == post && marker[w.sender] == w.marker_version -> marker[w.sender]++; offer[w.sender] = marker[w.sender]
  :: w.kind == raise && marker[w.sender] == w.marker_version -> marker[w.sender]++
  :: w.kind == withdraw && offer[w.sender] == w.marker_version + 1 -> offer[w.sender] = 0
  :: w.kind == serve && all_exist && (tail == w.tail_version || w.room == 0 || NO_TAIL_IN_SERVING) ->
     tail = tail + (w.room > 0);
     for (i : 0 .. PRODUCERS - 1) {
       if :: w.offers[i] != 0 && w.room > 0 -> w.room--; store(i) :: else fi;
       if :: w.offers[i] != 0 -> offer[i] = 0 :: else fi
     }
  :: else -> applied = false
  fi
}

inline clear(w) {
  for (i : 0 .. PRODUCERS - 1) { w.offers[i] = 0 }
  w.kind = 0; w.sender = 0; w.marker_version = 0; w.tail_version = 0; w.room = 0
}

#define OWN sent[me]
#define LATE sent[PRODUCERS]

inline send(what) {
  OWN.kind = what; OWN.sender = me; OWN.marker_version = version;
  if
  :: d_step { apply(OWN); lost = false; clear(OWN) }
  :: d_step {
       !has_lost -> has_lost = true; lost = true; applied = false;
       LATE.kind = what; LATE.sender = me; LATE.marker_version = version; LATE.tail_version = OWN.tail_version; LATE.room = OWN.room;
       for (i : 0 .. PRODUCERS - 1) { LATE.offers[i] = OWN.offers[i] }
       clear(OWN)
     }
  fi
}

inline read_tail() { OWN.tail_version = tail; OWN.room = CAPACITY - stored }

active [PRODUCERS] proctype producer() {
  byte me = _pid, version, posts;
  bool applied, lost;

start:
  if
  :: atomic { stored == CAPACITY -> goto failed }
  :: d_step { stored < CAPACITY -> read_tail() };
     d_step { OWN.kind = append; OWN.sender = me; OWN.marker_version = version; apply(OWN); clear(OWN) };
     if :: applied -> goto succeeded :: else -> goto start fi
  :: atomic { posts < POSTS -> posts++; send(post) }
  fi;
  do :: lost && !NO_RAISE_OF_MARKER -> atomic { send(raise) } :: else -> break od;

  do
  :: offer[me] == 0 -> break
  :: d_step { offer[me] != 0 -> for (i : 0 .. PRODUCERS - 1) { OWN.offers[i] = offer[i] }; i = 0 };
     d_step { read_tail() };
     atomic { send(serve); applied = false; lost = false }
  :: offer[me] != 0;
     atomic { send(withdraw) };
     if :: !lost && NO_READ_AFTER_WITHDRAWAL -> goto failed :: else fi
  od;
  atomic {
    applied = false; lost = false;
    if :: marker[me] == version + 2 -> goto succeeded :: else -> version = marker[me] fi
  }
  if :: goto start :: goto failed fi; /* The caller may have left. */

succeeded:
  assert(is_stored[me]);
  goto done;
failed:
  atomic { assert(!is_stored[me]); has_failed[me] = true }
done:
  skip
}

active proctype late_write() {
  bool applied;
end:
  d_step { LATE.kind != 0; apply(LATE); clear(LATE); applied = false }
}

active proctype worker() {
end:
  d_step { stored > 0 -> stored-- }
}
