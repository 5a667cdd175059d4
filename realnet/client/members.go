package client

import (
	"encoding/json"
	"fmt"

	"github.com/openvstorage/arakoon-go/realnet/clusterinfo"
	"github.com/openvstorage/arakoon-go/realnet/wire"
)

func membersRequest() []byte {
	return wire.AppendUserHook(nil, wire.Consistency{Strictness: wire.NoGuarantees}, wire.HookMembers)
}

// Limits on the number of members and on the encoded size of a membership response. No valid
// response exceeds them.
const (
	maxMembers      = 64
	maxMembersBytes = 128 << 10
)

func decodeMembers(b []byte) (*clusterinfo.Membership, error) {
	m := &clusterinfo.Membership{}
	if len(b) > maxMembersBytes || json.Unmarshal(b, m) != nil || len(m.Members) > maxMembers {
		return nil, fmt.Errorf("%w: invalid member list of %d bytes", wire.ErrReply, len(b))
	}
	return m, nil
}
