package sys

import (
	"fmt"

	"golang.org/x/sys/unix"
)

// minLimits are the lowest resource limits with which a node starts. With lower ones it would start
// well and fail later, when clients connect or its data grows.
var minLimits = []struct {
	resource int
	minimum  uint64
	what     string
}{
	{unix.RLIMIT_NOFILE, 256, "256 open files (ulimit -n, or LimitNOFILE)"},
	{unix.RLIMIT_FSIZE, unix.RLIM_INFINITY, "files of any size (ulimit -f, or LimitFSIZE)"},
	{unix.RLIMIT_AS, 4 << 30, "4 GiB of address space (ulimit -v, or LimitAS), of which it uses little"},
}

// RaiseLimits raises the soft resource limits to the hard ones. It fails if a hard limit is too
// low.
func RaiseLimits() error {
	for _, l := range minLimits {
		var r unix.Rlimit
		if unix.Getrlimit(l.resource, &r) != nil {
			continue // then there is nothing to go by
		}
		if r.Cur < r.Max {
			_ = unix.Setrlimit(l.resource, &unix.Rlimit{Cur: r.Max, Max: r.Max}) // needs no privilege
		}
		if r.Max < l.minimum {
			return fmt.Errorf("realnet: the limits of this process are too low: allow it %s", l.what)
		}
	}
	return nil
}
