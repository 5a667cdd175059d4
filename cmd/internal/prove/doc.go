// Package prove determines what the files of one datacentre prove about the state of a cluster. It
// implements "arakoon cluster check-datacentre", which verifies the guarantee of the locality rule and changes
// nothing.
//
// Package recovery merges the logs, replays them in memory and finds the reasons why an acknowledged
// update may be missing. This package adds the key counts and digests of the resulting states.
package prove
