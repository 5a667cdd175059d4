package clusterinfo

import (
	"fmt"

	"github.com/openvstorage/arakoon-go/kvstore/command"
)

// FeatureRevisions is the name of the feature that enables the etcd key space.
const FeatureRevisions = command.FeatureRevisions

// Version holds the Arakoon version and the build information that a node reports.
type Version struct {
	Major, Minor, Patch int
	// Info contains build information, with one line of the form `name: "value"` per item.
	Info string
}

// String returns the version in the form "major.minor.patch".
func (v Version) String() string { return fmt.Sprintf("%d.%d.%d", v.Major, v.Minor, v.Patch) }

// Statistic is an element of the tree of statistics that a node reports. It is either a number or a
// group of nested statistics. List is nil for a number and non-nil for a group.
type Statistic struct {
	Name  string
	Value float64
	List  []Statistic
}
