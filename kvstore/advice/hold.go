package advice

import (
	"fmt"

	"github.com/openvstorage/arakoon-go/core"
	"github.com/openvstorage/arakoon-go/core/remedy"
)

// holdOption names the option that holds the protocol version, for both ways of starting a node.
const holdOption = "max_protocol_version (ARAKOON_OPTION_MAX_PROTOCOL_VERSION)"

// Hold describes the effect of a node's core.Config.HeldVersion on a cluster that uses the given protocol version.
// It returns the zero value if the node holds nothing back.
func Hold(held, cluster byte) remedy.Message {
	switch {
	case held == 0 || held == core.Version:
		return remedy.Message{}
	case held < cluster:
		return remedy.Message{
			Problem: fmt.Sprintf("the hold at protocol version %d has no effect, because the cluster already uses "+
				"version %d and cannot return to the previous release", held, cluster),
			Next: remedy.Do("remove %s", holdOption)}
	default:
		return remedy.Message{
			Problem: fmt.Sprintf("the protocol version is held at %d, so the previous release can still run the cluster, "+
				"and the protections of version %d are off", held, core.Version),
			Next: remedy.Do("once you trust this release, remove %s, and restart one node at a time", holdOption)}
	}
}

// HoldAfterRecovery returns the warning for a recovery or a restore with the given core.Recovery.HeldVersion, or "".
// old is the protocol version of the data, or 0 if that records none.
//
// The data does not show whether an operator has held its protocol version, and the command may run without the node's
// environment variables.
func HoldAfterRecovery(held, old byte) string {
	if held == 0 && old == core.Version-1 {
		return fmt.Sprintf("the new cluster moves from protocol version %d to %d, which ends any hold: the previous release "+
			"cannot run it. Next: only to keep that way back, set %s to %[1]d for this command and for the nodes, and "+
			"start from the original data", old, core.Version, holdOption)
	}
	return Hold(held, old).String()
}
