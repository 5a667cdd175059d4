package sys

import (
	"fmt"
	"math"

	"golang.org/x/sys/unix"
)

// minLimits lists the minimum resource limits that a node requires at startup. With lower limits,
// the node would start successfully but fail later, when clients connect or its data grows.
var minLimits = []struct {
	resource int
	minimum  uint64
	what     string
}{
	{unix.RLIMIT_NOFILE, 256, "256 open files (ulimit -n, or LimitNOFILE)"},
	{unix.RLIMIT_FSIZE, unix.RLIM_INFINITY, "files of any size (ulimit -f, or LimitFSIZE)"},
	{unix.RLIMIT_AS, 4 << 30, "4 GiB of address space (ulimit -v, or LimitAS), most of which stays unused"},
}

// RaiseLimits raises the soft limits on open files, file size and address space to their hard
// limits. It returns an error if a hard limit is too low.
func RaiseLimits() error {
	for _, l := range minLimits {
		var r unix.Rlimit
		if unix.Getrlimit(l.resource, &r) != nil {
			continue // the limit is unknown, so it cannot be checked
		}
		if r.Cur < r.Max {
			_ = unix.Setrlimit(l.resource, &unix.Rlimit{Cur: r.Max, Max: r.Max}) // requires no privileges
		}
		if r.Max < l.minimum {
			return fmt.Errorf("realnet: the resource limits of this process are too low: allow %s", l.what)
		}
	}
	return nil
}

// runtimeAddressSpace is the address space, in bytes, that the Go runtime and the threads of a node
// reserve without using it for the heap.
const runtimeAddressSpace = 2560 << 20

// HeapAddressSpace returns the number of bytes that the address space limit leaves for the heap. It
// is very large if there is no limit.
func HeapAddressSpace() int64 {
	var r unix.Rlimit
	if unix.Getrlimit(unix.RLIMIT_AS, &r) != nil {
		return math.MaxInt64
	}
	return int64(min(r.Cur, math.MaxInt64)) - runtimeAddressSpace
}
