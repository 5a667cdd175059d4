package command

// This file makes test data available to external_test.go.

const KindSequence = kindSequence

var Samples = samples

func UserChanges() (all []Update) {
	for _, c := range userChanges {
		all = append(all, c.change)
	}
	return all
}
