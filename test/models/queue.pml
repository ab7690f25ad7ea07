/* A contender queue has one holder at most, and is empty once all contenders have left. See recipes/common/contenders/PROTOCOL.md.
 *
 * Each contender has its own session, takes one turn, and may give up while it waits. The session of contender 0 may expire, and up to
 * LOSSES of its creates lose their reply. The servers may apply such a create at any time while the session lives, or never. Every
 * deletion by contender 0 may be late too. A znode is a bit, whose position is its sequence number, and a set of znodes is a mask. */

#define UNLUCKY (_pid == 0)
#define WITHOUT(set, part) ((set) & ~(part))

byte children, next_znode = 1;
byte mark;    /* The znode that the release mark names. */
byte holders; /* This has a bit for each contender. */
byte joined;  /* The other contenders are alike, so they join in the order of their numbers. */

/* The rest belongs to contender 0. */
byte prefixed; /* The znodes with its UUID. */
byte in_use;   /* The znode that it has accepted as its own. */
byte deleting; /* The znodes whose deletion is on its way. */
byte losses, late_creates;
bool creating, expired, search_once, search_again;

inline create(has_prefix) {
  children = children | next_znode;
  prefixed = prefixed | (has_prefix -> next_znode : 0);
  next_znode = next_znode << 1
}

inline take_last(set, znode) {
  znode = next_znode;
  do :: znode != 0 && !(set & znode) -> znode = znode >> 1 :: else -> break od;
  set = WITHOUT(set, znode)
}

active [CONTENDERS] proctype contender() {
  byte own, rest, predecessor, second, third;

join:
  atomic {
    if
    :: !UNLUCKY && joined == _pid - 1 -> joined++; own = next_znode; create(false); goto list
    :: UNLUCKY && !expired -> own = next_znode; create(true); in_use = own; creating = false; goto list
    :: UNLUCKY && !expired && losses < LOSSES -> losses++; late_creates++; creating = true; search_once = true
    :: UNLUCKY -> creating = false; goto leave /* The call is cancelled. */
    fi
  }
  atomic { /* The reply was lost. The contender accepts any child that has its UUID. */
    rest = children & prefixed;
    if :: rest == 0 -> search_again = !NO_REPEATED_SEARCH; goto join :: else fi;
    do :: rest != 0 -> take_last(rest, own) :: own != 0 -> break od;
    in_use = own; creating = false; rest = 0
  }

list:
  atomic {
    if :: !(children & own) -> goto leave :: else fi;
    if :: UNLUCKY -> deleting = deleting | WITHOUT(children & prefixed, own) :: else fi;
    rest = WITHOUT(children & (own - 1), (UNLUCKY -> prefixed : 0));
    take_last(rest, predecessor); take_last(rest, second); take_last(rest, third); rest = 0
  }

wait:
  atomic {
    if
    :: (second == 0 || NO_FIRST_IN_QUEUE) && !(children & predecessor) && (!(UNLUCKY && expired) || NO_LEASE) ->
       assert(holders == 0); /* The next in line takes the lock without another look. */
       holders = 1 << _pid; predecessor = 0
    :: second != 0 && !(children & second) && (children & own) && mark != 0 && (mark & (predecessor | second | third)) ->
       predecessor = WITHOUT(predecessor, mark); second = 0; third = 0; goto wait
    :: predecessor = 0; second = 0; third = 0; /* A watch fires or the client reconnects, or the contender gives up. */
       if :: goto list :: skip fi
    fi
  }

leave:
  atomic {
    rest = (holders & (1 << _pid)) || NO_MARKS_ONLY_BY_HOLDERS;
    holders = WITHOUT(holders, 1 << _pid)
  }
  atomic { /* Any time may pass before the servers apply the release. */
    if :: rest && (children & own) -> mark = own :: skip fi;
    children = WITHOUT(children, own); own = 0; rest = 0
  }
}

active proctype servers() {
  byte rest, znode;
end:
  do
  :: atomic { late_creates > 0 -> late_creates--; if :: !expired -> create(true) :: skip fi }
  :: atomic {
       children & deleting -> rest = children & deleting;
       do :: rest != 0 -> take_last(rest, znode) :: znode != 0 -> break od;
       children = WITHOUT(children, znode); deleting = WITHOUT(deleting, znode); rest = 0; znode = 0
     }
  od
}

/* lease.pml shows that a session does not expire while its client holds. */
active proctype expiry() {
  if
  :: d_step { !(holders & 1) -> expired = true; children = WITHOUT(children, prefixed) }
  :: skip
  fi
}

#define STRAYS (creating && !NO_SPARED_PREFIX -> 0 : WITHOUT(children & prefixed, in_use | deleting))

active proctype stray_search() {
end:
  do :: d_step { search_once || (search_again && STRAYS != 0) -> deleting = deleting | STRAYS; search_once = false } od
}

/* Spin reports an invalid end state if a znode is left when nothing more can happen. */
active proctype nothing_is_left() { timeout && children == 0 }
