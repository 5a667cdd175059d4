// Package choice makes every random choice of a simulated run.
//
// Each choice has an identity that says what it is about ("lose the 3rd Accept from n2 to n1",
// "how long the 5th sync of n0 takes"), not when it was asked for. [Random] looks it up in the
// seed's named stream for that kind of choice, so that a new fault leaves the other choices of
// old seeds as they were. Choice 0 is always the default: no fault, the shortest delay. A
// [Schedule] lists the choices of a run that were others; a run replays from it, and a search
// for the smallest failure changes single lines of it.
//
// stream.go has the random numbers, decision.go the identities, decider.go who decides, law.go
// how long things take.
package choice
