package wire

import "github.com/openvstorage/arakoon-go/kvstore/command"

// These two commands are ours. No command carries a command.MVCCUpdate.
//
//	ENABLE_FEATURE  string: its name  ->  nothing
//	LIST_FEATURES   consistency       ->  list of the names of those that are on

// maxFeatureName is how much of a name is kept, in bytes. No feature has one as long.
const maxFeatureName = 100

func enableFeature(name []byte) command.EnableFeature {
	return command.EnableFeature{Name: string(name[:min(len(name), maxFeatureName)])}
}
