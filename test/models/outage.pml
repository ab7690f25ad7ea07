/* Does a schedule of renewals keep a lease of 20 s through an outage that begins at any moment? All times are in milliseconds.
 *
 * The client sends a renewal of BURST transactions every PERIOD. With EARLY_READ, it also sends a read SPACING before each renewal.
 * Replies take no time. lease.pml checks that the SPACING is safe. */

#define LEASE 18000
#define RESOLUTION 20
#define AGE(proof) proof = (proof > RESOLUTION -> proof - RESOLUTION : 0)

short lease = LEASE;
short j = LEASE, k1 = LEASE; /* The lease that the latest j will prove, and that which the latest k1 has prepared. */
short next_renewal = PERIOD;

active proctype holder() {
  assert(PERIOD >= SPACING);
  do
  :: d_step {
       next_renewal > 0 -> next_renewal = next_renewal - RESOLUTION; AGE(lease); AGE(j); AGE(k1);
#if EARLY_READ
       j = (next_renewal == SPACING -> LEASE : j)
#endif
     }
  :: d_step { next_renewal == 0 -> lease = (BURST == 2 -> j : k1); k1 = j; j = LEASE; next_renewal = PERIOD }
  :: assert(lease > OUTAGE) /* The outage begins now. */
  od
}
