package clusterinfo

import (
	"time"

	"github.com/openvstorage/arakoon-go/core/remedy"
)

// BackupStatus describes continuous backup on one node. Only the master reports on the archive, so
// the fields after Active are zero on all other nodes.
type BackupStatus struct {
	// Destination is the configured directory or URL. It is empty in a [Health] report.
	Destination string `json:"destination,omitempty"`
	// State is "starting" or "running" on the master and "standby" on other nodes. It is "failing"
	// while an access is being repeated, and "blocked" if an operator must act.
	State string `json:"state"`
	// Problem describes what is wrong, followed by the operator's next step. It is empty if nothing
	// is wrong. A [Health] report contains only a summary.
	Problem string `json:"problem,omitempty"`
	// Steps holds the next step of Problem.
	Steps remedy.Steps `json:"steps,omitempty"`
	// WrongMarker is true if the marker file of the destination is missing or different. This usually
	// means that the node does not see the shared directory.
	WrongMarker bool `json:"wrong_marker,omitempty"`
	Active      bool `json:"active"` // true on the master

	// Archived is the last archived point. It is zero until the master has found the end.
	Archived BackupPoint `json:"archived,omitzero"`
	// LagSeconds is the age of the oldest update that is not archived yet, or 0 if there is none.
	LagSeconds float64 `json:"lag_seconds"`
	// Listed is true once the master has listed the archive. Until then, Restorable, LastBackup,
	// LastVerified and LastGap are unknown.
	Listed bool `json:"listed"`
	// Restorable lists the ranges in which every point can be restored, oldest first. A [Health]
	// report contains only the newest few.
	Restorable   []BackupRange  `json:"restorable,omitempty"`
	LastBackup   FullBackup     `json:"last_backup,omitzero"`
	LastVerified FullBackup     `json:"last_verified,omitzero"`
	LastGap      *BackupGap     `json:"last_gap,omitempty"`
	Progress     BackupProgress `json:"progress,omitzero"`
}

// BackupPoint is a position in the cluster's log.
type BackupPoint struct {
	Instance uint64    `json:"instance"`
	Time     time.Time `json:"time,omitzero"`
}

// BackupRange is a range of points that includes both ends.
type BackupRange struct {
	Timeline int         `json:"history"`
	From     BackupPoint `json:"from"`
	To       BackupPoint `json:"to"`
}

// BackupGap is a break in the archive. The points between After and Before cannot be restored.
type BackupGap struct {
	After  BackupPoint `json:"after"`
	Before BackupPoint `json:"before"`
	Reason string      `json:"reason"`
	// Open is true until a full backup has followed. No later point can be restored until then.
	Open bool `json:"open"`
}

// FullBackup describes a full backup in the archive.
type FullBackup struct {
	Object string `json:"object,omitempty"` // name in the destination, empty in a [Health] report
	BackupPoint
	Bytes      int64     `json:"bytes"`
	VerifiedAt time.Time `json:"verified_at,omitzero"` // zero if the backup has not been read back
}

// BackupProgress describes the full backup that the master is taking.
type BackupProgress struct {
	Phase   string `json:"phase"`   // "waiting", "writing" or "verifying"
	Bytes   int64  `json:"bytes"`   // compressed bytes processed in this phase
	Percent int    `json:"percent"` // estimate for this phase
}
