package host

import _ "unsafe" // for go:linkname

// seedRuntime makes the random choices of the Go runtime in the caller's synctest bubble depend only on seed. The
// command exacttest adds this variable to the runtime. In any other build, it is nil.
//
//go:linkname seedRuntime runtime.exactSeed
var seedRuntime func(seed uint64)

// IsExact reports whether the test was built by the command exacttest, so that every seed repeats exactly.
func IsExact() bool { return seedRuntime != nil }
