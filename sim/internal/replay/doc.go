// Package replay saves simulator runs in human-readable, editable schedule files, replays them, and
// shrinks failing runs.
//
// A [Recording] consists of a seed, options, and the random decisions that differ from their
// default. schedule.go defines the file format, wording.go formats and parses a single decision,
// phrases.go contains the sentence templates, and values.go names the values that fill them.
// effect.go finds the faults that had no effect.
// steps.go adds scenarios, which are schedules with handwritten steps and random decisions.
// [Shrink] removes the decisions that a failure does not depend on. Its search is in shrink.go, and
// its passes are in shrink_passes.go and shrink_coarse.go.
//
// testdata contains schedules for fixed bugs and for injected bugs. TestSchedules replays all of
// them. A schedule with the header "needs NAME" must also use the exception with that name.
package replay
