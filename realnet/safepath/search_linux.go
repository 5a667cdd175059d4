package safepath

import "golang.org/x/sys/unix"

// searchOnly opens a directory without requiring the permission to list it.
const searchOnly = unix.O_PATH
