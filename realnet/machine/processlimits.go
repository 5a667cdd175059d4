package machine

import (
	"fmt"

	"golang.org/x/sys/unix"
)

// minLimits are the limits of a process with which a node can start. Below them it would run
// at first, and end when others connect or when it has data.
var minLimits = []struct {
	resource int
	least    uint64
	what     string
}{
	{unix.RLIMIT_NOFILE, 256, "256 open files (ulimit -n, or LimitNOFILE)"},
	{unix.RLIMIT_FSIZE, unix.RLIM_INFINITY, "files of any size (ulimit -f, or LimitFSIZE)"},
	{unix.RLIMIT_AS, 4 << 30, "4 GiB of address space (ulimit -v, or LimitAS), of which it uses little"},
}

// RaiseLimits takes all that the system allows this process. The error names what is too little.
func RaiseLimits() error {
	for _, l := range minLimits {
		var r unix.Rlimit
		if unix.Getrlimit(l.resource, &r) != nil {
			continue // then there is nothing to go by
		}
		if r.Cur < r.Max {
			_ = unix.Setrlimit(l.resource, &unix.Rlimit{Cur: r.Max, Max: r.Max}) // everybody may
		}
		if r.Max < l.least {
			return fmt.Errorf("realnet: the limits of this process are too low: allow it %s", l.what)
		}
	}
	return nil
}
