// Package replay keeps a run of the simulator in a file that a person can read and edit, replays
// it, and looks for the smallest run that fails in the same way.
//
// A [Recording] is a seed, options, and the random choices that were not the default, in words:
// schedule.go has the file's form, wording.go says one choice, words.go has the phrases. [Shrink]
// leaves out what the failure doesn't need (shrink.go; its steps are in shrink_passes.go and
// shrink_coarse.go).
//
// testdata has schedules of bugs that were fixed, and of planted bugs. A test replays them all.
package replay
