package command

import (
	"fmt"
	"slices"
	"strings"
)

// FeatureRevisions is the feature that adds the revised key space, the one that etcd's clients see.
const FeatureRevisions = "revisions"

// FeaturesVersion is the cluster's version from which a log may hold a FeatureUpdate.
const FeaturesVersion = 5

// Features returns the names of all features that this build has, ascending.
func Features() []string { return []string{FeatureRevisions} }

// CheckFeature returns nil if this build has a feature, else an *Error with CodeBadInput.
func CheckFeature(name string) error {
	if slices.Contains(Features(), name) {
		return nil
	}
	return Errorf(CodeBadInput, "there is no feature %s; this build has: %s", QuoteShort(name), strings.Join(Features(), ", "))
}

// FeatureUpdate is EnableFeature or Revised. It touches no plain key, and is never a step of a sequence.
type FeatureUpdate interface {
	Update
	isFeatureUpdate()
}

type (
	// EnableFeature turns a feature on for good, unless it is on. It needs the role admin on all keys.
	EnableFeature struct{ Name string }

	// Revised carries an update of the revised key space. It fails with CodeNotSupported while
	// FeatureRevisions is off.
	MVCCUpdate struct {
		Request []byte // as package mvcc encodes it
		// Ballot is empty in a client's update. In the master's own (package lessor) it is that master's
		// ballot, in bytes that compare as ballots do. Such an update needs no role, and fails with
		// CodeNotMaster if the barrier of a higher ballot lies before it in the log.
		Ballot string
	}

	// ListFeatures reads Answer.Keys: the features that are on, ascending.
	ListFeatures struct{}
)

func (EnableFeature) isUpdate()        {}
func (EnableFeature) isFeatureUpdate() {}
func (MVCCUpdate) isUpdate()           {}
func (MVCCUpdate) isFeatureUpdate()    {}
func (ListFeatures) isQuery()          {}

func appendFeatureUpdate(dst []byte, u FeatureUpdate) []byte {
	if r, ok := u.(MVCCUpdate); ok {
		return appendBytes(appendString(append(dst, kindRevised), r.Ballot), r.Request)
	}
	return appendString(append(dst, kindEnableFeature), u.(EnableFeature).Name)
}

// featureUpdateBytes is the length of the fields of an encoding.
func featureUpdateBytes(u FeatureUpdate) int {
	if r, ok := u.(MVCCUpdate); ok {
		return 4 + len(r.Ballot) + 4 + len(r.Request)
	}
	return 4 + len(u.(EnableFeature).Name)
}

func describeFeatureUpdate(u FeatureUpdate) string {
	if r, ok := u.(MVCCUpdate); ok {
		return fmt.Sprintf("%-15s;%d;\"...\"", "Revised", len(r.Request))
	}
	return describeKey("EnableFeature", u.(EnableFeature).Name)
}
