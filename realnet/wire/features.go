package wire

import "github.com/openvstorage/arakoon-go/kvstore/command"

// The following commands are extensions to the Arakoon protocol. They manage optional features,
// such as the etcd key space.
//
//	ENABLE_FEATURE  name string  ->  no result
//	LIST_FEATURES   consistency  ->  names of the enabled features

// maxFeatureName is the length in bytes to which a requested feature name is truncated. All valid
// names are shorter.
const maxFeatureName = 100

func enableFeature(name []byte) command.EnableFeature {
	return command.EnableFeature{Name: string(name[:min(len(name), maxFeatureName)])}
}
