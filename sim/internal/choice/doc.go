// Package choice makes every random choice of a simulated run.
//
// Each decision has an [Identity] that describes its subject, for example "drop the 3rd Accept from
// n2 to n1" or "the duration of the 5th sync of n0". The identity does not depend on when the
// decision is requested. [Random] derives the choice from the seed, the kind of decision and the
// identity, so adding a new fault does not change the other choices of existing seeds.
//
// Choice 0 is always the default, which means no fault or the shortest delay. A [Schedule] lists
// the non-default choices of a run. It is sufficient to replay the run, and the shrinker minimizes
// a failure by editing individual entries.
//
// # Reading order
//
//	stream.go        pseudo-random number generator
//	decision.go      kinds and identities of decisions
//	decider.go       sources of choices: seeds, schedules and overrides
//	distribution.go  distributions of delays and durations
package choice
