// Package replay saves simulator runs in human-readable, editable schedule files, replays them, and
// shrinks failing runs.
//
// A [Recording] consists of a seed, options, and the random decisions that differ from their
// default. [Shrink] removes the decisions that a failure does not depend on.
//
// testdata contains schedules for fixed bugs and for injected bugs. TestSchedules replays all of
// them. A schedule with the header "needs NAME" must also use the exception with that name.
//
// # Reading order
//
//	schedule.go                         the file format
//	wording.go                          formatting and parsing a single decision
//	phrases.go, values.go               the sentence templates, and the names of the values that fill them
//	explain.go                          the comments that follow the sentences
//	steps.go                            scenarios, which are schedules with handwritten steps
//	faults.go, effect.go                the faults of a run, and finding those that had no effect
//	shrink.go                           the search for a smaller run
//	shrink_passes.go, shrink_coarse.go  the passes that remove and merge decisions
//	shrink_simplify.go                  the passes that replace faults with simpler ones
package replay
