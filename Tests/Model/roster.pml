/* The rules of "Voters" in docs/internals/locks.md. The model checks two invariants: one key never
   has two holders, or, without claims, two running leases always share a set of voters.
   .ci/stages/model.sh has the configurations.

   Nodes 0 and 1 ask for leases and claim the key. Nodes 2 to 5 only vote, and may end. Any step
   may come late or never, which covers loss, partitions and pauses. A request takes effect when it
   is answered; the step that completes the round or takes the lock stands for the reply's arrival.
   The model leaves out founding, epochs, pre-votes, clock drift and leases of different lengths.

   A configuration defines these. A set of nodes is a bit mask, and so is a roster.
     S0, S1, S2  the sets of voters, in the roster's order; the first roster has only S0
     F0, F1, F2  the first voter of each set, as a mask
     ADD0, ADD1  the sets that node 0 and node 1 may add: 2 for S1, and 4 for S2
     DROPS       the nodes that drop sets; the other one only learns of a drop. With two sets, a
                 search for each node covers both, since a second drop equals learning of the first.
     ENDS        the nodes that may end
     CLAIMS      0 leaves out claims and lists, and checks the second invariant
     ATOMIC      1 makes each round a single step
     SLEEPS      1 lets a node stop asking for leases, and start again
     WITHOUT     a rule to remove, which must break an invariant */

#ifndef S1
#define S1 0
#define F1 0
#endif
#ifndef S2
#define S2 0
#define F2 0
#endif
#ifndef ADD0
#define ADD0 0
#endif
#ifndef ADD1
#define ADD1 0
#endif
#ifndef DROPS
#define DROPS 3
#endif
#ifndef ENDS
#define ENDS 0
#endif
#ifndef CLAIMS
#define CLAIMS 1
#endif
#ifndef SLEEPS
#define SLEEPS 0
#endif
#ifndef WITHOUT
#define WITHOUT 0
#endif

#define OLD_SET 1            /* a round needs the earlier sets */
#define NEW_SET 2            /* a round needs the later sets */
#define FIRST_VOTER 3        /* half of a set agrees only with its first voter */
#define DROP_DELAY 4         /* a voter has switched only after a period of memory */
#define RUNNING_VOTER 5      /* of a switched majority, one must have voted in the round */
#define LEASE_TO_COUNT 6     /* only a node with a lease counts out */
#define ALL_OTHERS 7         /* all voters that aren't counted out must vote */
#define INHERIT_LISTED 8     /* counting out inherits the last round's list */
#define INHERIT_CLAIMANTS 9  /* an answer of "free" inherits the claimant */
#define INHERIT_ASLEEP 10    /* it does so even if the node is asleep */
#define SUCCESSOR 11         /* an emptied set agrees only if a later set is confirmed */
#define FULL_ROUND 12        /* only a round without a short set confirms */
#define FIRST_OUT 13         /* half agrees without the first only if that is counted out */
#define RUNNING_HALF 14      /* a switched half must have voted in the round */
#define rule(r) (WITHOUT != r)

/* In ticks. A lease includes the time for work to stop, and a round may take all of it. Memory is
   no longer, so no rule can rely on the margin for drift. */
#define PERIOD 2

mtype = { idle, needsRound, needsFree, holds };

byte ended;
byte roster[6] = 1;
byte memory[12];    /* [2 * v + x]: the ticks for which voter v still lists node x */
byte lease[2], leaseRoster[2];  /* the ticks that remain, and the roster of the lease's round */
byte round[2], votes[2];        /* the ticks that remain of an open round, and its voters */
byte out[2];                    /* the voters that are counted out */
byte confirmed[2] = 1;          /* the newest set of the last round without a short set */
bit isAsleep[2];
mtype claim[2] = idle;
/* Whether the open round and the last one list the other node, and whether it answered "free". */
bit roundLists[2], listed[2], isFree[2];
byte inherited[2];  /* for the other node; counts down to 1, which lasts until the round ends */
/* [2 * x + s]: the voters of set s whose switch node x has recorded. The masks have all of them,
   those of one and of two ticks ago, and the latter as of the round's start. */
byte seen[4], seen1[4], seen2[4], switched[4];
byte i, j, new, picked, isShortRound;  /* zero between steps */

#define x _pid
#define has(m, v) ((m) >> (v) & 1)
#define count(m) (has(m, 0) + has(m, 1) + has(m, 2) + has(m, 3) + has(m, 4) + has(m, 5))
#define oldest(r) ((r) & -(r))
#define newest(r) ((r) & 4 -> 4 : ((r) & 2 -> 2 : 1))
#define voters(r) (((r) & 1 -> S0 : 0) | ((r) & 2 -> S1 : 0) | ((r) & 4 -> S2 : 0))
#define merge(a, b) ((a | b) & -oldest(a) & -oldest(b))
#define when(condition, steps) if :: condition -> steps :: else -> skip fi

/* Whether set S, with the first voter F and the bit B in a roster, agrees to the round of x.
   A set without a majority is short, and can agree only through counting out. */
#define isMost(S, m) (2 * count(S & m) > count(S))
#define isHalf(S, m) (2 * count(S & m) == count(S))
#define isMajority(S, F, m) (isMost(S, m) || isHalf(S, m) && (F & m || !rule(FIRST_VOTER)))
#define needed (!rule(OLD_SET) -> newest(roster[x]) : \
  (!rule(NEW_SET) -> oldest(roster[x]) : roster[x]))
#define isShort(S, F, B) (needed & B && !isMajority(S, F, votes[x]))
#define rest(S) (S & ~out[x])
#define byRest(S) (rule(ALL_OTHERS) -> !(rest(S) & ~votes[x]) : isMost(rest(S), votes[x]))
#define byTie(S, F) (isHalf(S, rest(votes[x])) && (F & out[x] || !rule(FIRST_OUT)))
#define byEmpty(B) (B < confirmed[x] || !rule(SUCCESSOR))
#define agrees(S, F, B) (!isShort(S, F, B) || (rest(S) -> byRest(S) || byTie(S, F) : byEmpty(B)))
#define allAgree (agrees(S0, F0, 1) && agrees(S1, F1, 2) && agrees(S2, F2, 4))

/* Whether the round of x drops set number s. */
#define known(s) switched[2 * x + s]
#define running(s) (known(s) & votes[x])
#define byRunning(S, F, s) (isMajority(S, F, running(s)) || \
  !rule(RUNNING_HALF) && running(s) && isMajority(S, F, known(s)))
#define byMost(S, s) (isMost(S, known(s)) && (running(s) || !rule(RUNNING_VOTER)))
#define isSpent(S, F, s) (known(s) == S || byRunning(S, F, s) || byMost(S, s))

inline giveUp(n) { claim[n] = idle; isFree[n] = 0 }

inline closeRound(n) {
  round[n] = 0; votes[n] = 0; roundLists[n] = 0; switched[2 * (n)] = 0; switched[2 * (n) + 1] = 0
}

/* A new roster ends the node's round, and its records of dropped sets. */
inline setRoster(n, sets) {
  new = sets;
  if
  :: new != roster[n] ->
     printf("%d has roster %d\n", n, new);
     roster[n] = new;
     when(n < 2, closeRound(n); out[n] = out[n] & voters(new);
       for (j : 2 * (n) .. 2 * (n) + 1) {
         when(!has(new, j & 1), seen[j] = 0; seen1[j] = 0; seen2[j] = 0)
       })
  :: else -> skip
  fi;
  new = 0; j = 0
}

/* Records the voters m as switched, for each set but the newest. */
inline recordSwitch(m) {
  for (j : 0 .. 1) {
    when(has(DROPS, x) && lease[x] && has(roster[x], j) && roster[x] >> j > 1,
      seen[2 * x + j] = seen[2 * x + j] | (m) & voters(1 << j))
  }
  j = 0
}

inline countVote(v) {
  votes[x] = votes[x] | 1 << (v);
  when(CLAIMS, memory[2 * (v) + x] = PERIOD;
    roundLists[x] = roundLists[x] || memory[2 * (v) + 1 - x]);
  recordSwitch(1 << (v))
}

/* A voter merges the rosters, and votes only if the result is the asker's. */
inline ask(v) {
  printf("%d asks %d for a vote\n", x, v);
  setRoster(v, merge(roster[v], roster[x]));
  when(roster[v] == roster[x], countVote(v))
}

inline startRound() {
  printf("%d starts a round\n", x);
  closeRound(x); round[x] = PERIOD;
  when(inherited[x] == 1, inherited[x] = 0);
  for (j : 2 * x .. 2 * x + 1) { switched[j] = (rule(DROP_DELAY) -> seen2[j] : seen[j]) }
  j = 0;
  when(has(voters(roster[x]), x), countVote(x))
}

inline take(n) { printf("%d holds\n", n); claim[n] = holds; assert(claim[1 - (n)] != holds) }

/* Renews the lease, continues the claim, and drops the spent sets. */
inline completeRound() {
  isShortRound = isShort(S0, F0, 1) || isShort(S1, F1, 2) || isShort(S2, F2, 4);
  listed[x] = roundLists[x] || isShortRound && inherited[x];
  printf("%d completes it: votes %d, short %d, lists %d\n", x, votes[x], isShortRound, listed[x]);
  lease[x] = round[x]; leaseRoster[x] = roster[x];
  assert(CLAIMS || !lease[1 - x] || leaseRoster[0] & leaseRoster[1]);
  when(CLAIMS, leaseRoster[x] = 0);  /* values that nothing reads would multiply the states */
  when(claim[x] == needsRound,
    claim[x] = needsFree; when(!listed[x] || isFree[x], take(x)); isFree[x] = 0);
  listed[x] = listed[x] && ENDS & ~out[x];  /* only counting out reads it */
  when(!isShortRound || !rule(FULL_ROUND), confirmed[x] = newest(roster[x]));
  recordSwitch(votes[x] | out[x]);
  i = roster[x];
  when(i & 1 && isSpent(S0, F0, 0), i = i & 6);
  when(i == 6 && isSpent(S1, F1, 1), i = 4);
  closeRound(x); setRoster(x, i);
  i = 0; isShortRound = 0
}

inline countOut(v) {
  d_step {
    has(ENDS, v) && has(ended & voters(roster[x]) & ~out[x], v) &&
      (lease[x] || !rule(LEASE_TO_COUNT)) ->
    printf("%d counts out %d\n", x, v);
    out[x] = out[x] | 1 << (v); closeRound(x);
    when(inherited[x] || listed[x] && rule(INHERIT_LISTED), inherited[x] = PERIOD + 1)
  }
}

#define mayAsk(v) (!isAsleep[x] && has(voters(roster[x]) & ~votes[x] & ~ended, v))
#define agreesOnRoster(v) (merge(roster[v], roster[x]) == roster[x])
#define vote(v) d_step { round[x] && mayAsk(v) -> ask(v) }
#define pick(v) if :: skip :: mayAsk(v) && agreesOnRoster(v) -> votes[x] = votes[x] | 1 << (v) fi
/* A request of a round that fails. */
#define inform(v) d_step { S1 && mayAsk(v) -> printf("%d reaches only %d\n", x, v); \
  setRoster(v, merge(roster[v], roster[x])); when(roster[v] == roster[x], recordSwitch(1 << (v))) }
#define learn(v) d_step { !agreesOnRoster(v) -> setRoster(x, merge(roster[x], roster[v])) }
#define add(B) d_step { (x -> ADD1 : ADD0) & B && lease[x] && roster[x] < B -> \
  setRoster(x, roster[x] | B) }
#define end(v) d_step { has(ENDS & ~ended, v) -> printf("%d ends\n", v); \
  ended = ended | 1 << (v); memory[2 * v] = 0; memory[2 * v + 1] = 0; roster[v] = 1 }

active [2] proctype node() {
  do
#if ATOMIC
  :: atomic {  /* Picks any voters, and runs the whole round if they suffice. */
       !isAsleep[x] -> votes[x] = voters(roster[x]) & 1 << x;
       pick(1 - x); pick(2); pick(3); pick(4); pick(5);
       d_step {
         when(allAgree, picked = votes[x]; startRound();
           for (i : 0 .. 5) { when(has(picked & ~votes[x], i), ask(i)) }; completeRound());
         votes[x] = 0; picked = 0
       }
     }
  :: inform(x) :: inform(1 - x) :: inform(2) :: inform(3) :: inform(4) :: inform(5)
#else
  :: d_step { !isAsleep[x] -> startRound() }
  :: vote(1 - x) :: vote(2) :: vote(3) :: vote(4) :: vote(5)
  :: d_step { round[x] && allAgree -> completeRound() }
#endif
  :: learn(1 - x) :: learn(2) :: learn(3) :: learn(4) :: learn(5)
  :: add(2) :: add(4)
  :: countOut(2) :: countOut(3) :: countOut(4) :: countOut(5)
  :: d_step {
       SLEEPS -> isAsleep[x] = !isAsleep[x]; printf("%d is asleep: %d\n", x, isAsleep[x]);
       giveUp(x); closeRound(x)
     }
  :: d_step { isAsleep[x] && inherited[x] == 1 -> inherited[x] = 0 }
  :: d_step {
       CLAIMS && !isAsleep[x] && lease[x] && claim[x] != holds -> printf("%d claims\n", x);
       giveUp(x); claim[x] = needsRound; closeRound(x)
     }
  :: d_step {  /* A holder releases the lock before it answers. */
       claim[1 - x] == needsRound || claim[1 - x] == needsFree -> printf("%d answers free\n", x);
       giveUp(x);
       when(ENDS && rule(INHERIT_CLAIMANTS) && (!isAsleep[x] || rule(INHERIT_ASLEEP)),
         inherited[x] = PERIOD + 1);
       if :: claim[1 - x] == needsFree -> take(1 - x) :: else -> isFree[1 - x] = 1 fi
     }
  od
}

active proctype world() {
  do
  :: end(2) :: end(3) :: end(4) :: end(5)
  :: d_step {
       printf("tick\n");
       for (i : 0 .. 11) { when(memory[i], memory[i]--) }
       for (i : 0 .. 3) { seen2[i] = seen1[i]; seen1[i] = seen[i] }
       for (i : 0 .. 1) {
         when(lease[i] == 1,
           giveUp(i); leaseRoster[i] = 0; listed[i] = listed[i] && !rule(LEASE_TO_COUNT));
         when(lease[i], lease[i]--);
         when(round[i] == 1, closeRound(i));
         when(round[i], round[i]--);
         when(inherited[i] > 1, inherited[i]--)
       }
       i = 0
     }
  od
}
