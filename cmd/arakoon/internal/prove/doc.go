// Package prove determines what the files of one datacentre prove about the state of a cluster
// whose other datacentres may be lost.
//
// Under the locality rule, an update is only acknowledged once a voter in every datacentre has
// stored it durably. The logs of all voters in one datacentre therefore contain every acknowledged
// update. There are three exceptions, which [Examine] detects and reports as doubts:
//
//   - A voter's directory is missing, corrupt or new.
//   - The datacentre has been waived.
//   - The cluster uses the majority rule.
//
// The voters are taken from the log. A datacentre that was added later is covered too, because its
// nodes learned all chosen values before they became voters.
//
// # Guarantees
//
// The base is the highest commit index among the examined nodes. Every value up to the base is
// chosen and available.
//
// For each instance above the base, Examine takes the value that the examined nodes accepted in the
// highest ballot. If any value was chosen for that instance, it is this one, because a later ballot
// never replaces a chosen value. The files do not show whether the value was actually chosen and
// acknowledged. They do show that nothing was acknowledged after the last such instance.
//
// The state after that last instance therefore contains every acknowledged update. It may also
// contain updates for which the client never received a response.
//
// # Implementation
//
// Each log is opened with the node's normal recovery code, and the entries are replayed by the
// normal state machine. Both run on a copy-on-write disk (package offline), so the files are not
// modified. examine.go reads the nodes, state.go replays the entries, and doubts.go checks for the
// exceptions.
package prove
