package command

import (
	"fmt"
	"slices"
	"strings"
)

// FeatureRevisions is the name of the feature that enables the MVCC store, which holds the etcd key
// space.
const FeatureRevisions = "revisions"

// Features returns the names of all features that this binary supports, in ascending order.
func Features() []string { return []string{FeatureRevisions} }

// CheckFeature returns nil if this binary supports the named feature, and an *Error with
// CodeBadInput otherwise.
func CheckFeature(name string) error {
	if slices.Contains(Features(), name) {
		return nil
	}
	return Errorf(CodeBadInput, "unknown feature %s (supported features: %s)", QuoteShort(name), strings.Join(Features(), ", "))
}

// FeatureUpdate is implemented by EnableFeature and MVCCUpdate. Such an update does not access the
// native key space and cannot be a step of a sequence.
type FeatureUpdate interface {
	Update
	isFeatureUpdate()
}

type (
	// EnableFeature permanently enables a feature. It has no effect if the feature is already
	// enabled. It requires the admin role on all keys.
	EnableFeature struct{ Name string }

	// MVCCUpdate carries an update of the MVCC store. It fails with CodeNotSupported until
	// FeatureRevisions is enabled.
	MVCCUpdate struct {
		Request []byte // encoded by package mvcc
		// Ballot is set only in updates that the master generates itself, such as lease expirations
		// (see package lessor). It holds the master's ballot, encoded so that byte order matches
		// ballot order. Such an update requires no role. It fails with CodeNotMaster if a master
		// with a higher ballot has already committed its first log entry.
		Ballot string
	}

	// ListFeatures returns the names of the enabled features in QueryResult.Keys, in ascending
	// order.
	ListFeatures struct{}
)

func (EnableFeature) isUpdate()        {}
func (EnableFeature) isFeatureUpdate() {}
func (MVCCUpdate) isUpdate()           {}
func (MVCCUpdate) isFeatureUpdate()    {}
func (ListFeatures) isQuery()          {}

func appendFeatureUpdate(dst []byte, u FeatureUpdate) []byte {
	if r, ok := u.(MVCCUpdate); ok {
		return appendBytes(appendString(append(dst, kindMVCCUpdate), r.Ballot), r.Request)
	}
	return appendString(append(dst, kindEnableFeature), u.(EnableFeature).Name)
}

// featureUpdateBytes returns the encoded size of the fields of u, excluding the kind byte.
func featureUpdateBytes(u FeatureUpdate) int {
	if r, ok := u.(MVCCUpdate); ok {
		return 4 + len(r.Ballot) + 4 + len(r.Request)
	}
	return 4 + len(u.(EnableFeature).Name)
}

func describeFeatureUpdate(u FeatureUpdate) string {
	if r, ok := u.(MVCCUpdate); ok {
		return fmt.Sprintf("%-15s;%d;\"...\"", "MVCCUpdate", len(r.Request))
	}
	return describeKey("EnableFeature", u.(EnableFeature).Name)
}
