//go:build !linux

package safepath

import "os"

// searchOnly requires the permission to list a directory, because only Linux has O_PATH.
const searchOnly = os.O_RDONLY
