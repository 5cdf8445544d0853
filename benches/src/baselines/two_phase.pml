/* Two-phase commit, following TwoPhase.tla from Gray and Lamport, Consensus on Transaction Commit
 * (2006).
 *
 * N, at most 9, is defined at compile time. A set of resource managers is a bit mask. Messages are
 * never removed, so receiving one again is also a step. Each option is one step of the
 * specification. To keep states small, there is a single process and nothing derived is stored: a
 * resource manager is working if it is in none of the three sets, and the transaction manager has
 * decided once it has sent its decision. */

#define ALL ((1 << N) - 1)

short prepared, committed, aborted;  /* the phases of the resource managers */
short said;                          /* those that have sent Prepared */
short known;                         /* those whose Prepared was received */
bit commit, abort;                   /* the decision that was sent */

#define WORKING(r) (((prepared | committed | aborted) & (1 << r)) == 0)
#define IN(set, r) ((set & (1 << r)) != 0)
#define ADD(set, r) set = set | (1 << r)
#define TAKE(set, r) set = set & ~(1 << r)

#define RESOURCE(r) \
    :: d_step { WORKING(r) -> ADD(prepared, r); ADD(said, r) } \
    :: d_step { WORKING(r) -> ADD(aborted, r) } \
    :: d_step { !commit && !abort && IN(said, r) -> ADD(known, r) } \
    :: d_step { commit -> TAKE(prepared, r); TAKE(aborted, r); ADD(committed, r); \
                assert(!(committed && aborted)) } \
    :: d_step { abort -> TAKE(prepared, r); TAKE(committed, r); ADD(aborted, r); \
                assert(!(committed && aborted)) }

active proctype System()
{
    do
    :: d_step { !commit && !abort && known == ALL -> commit = 1 }
    :: d_step { !commit && !abort -> abort = 1 }
    RESOURCE(0)
#if N > 1
    RESOURCE(1)
#endif
#if N > 2
    RESOURCE(2)
#endif
#if N > 3
    RESOURCE(3)
#endif
#if N > 4
    RESOURCE(4)
#endif
#if N > 5
    RESOURCE(5)
#endif
#if N > 6
    RESOURCE(6)
#endif
#if N > 7
    RESOURCE(7)
#endif
#if N > 8
    RESOURCE(8)
#endif
    od
}
