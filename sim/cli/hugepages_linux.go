package cli

import (
	"runtime"
	"syscall"
)

// useHugePages asks the kernel for huge pages in the next size bytes of the heap, which saves page faults.
func useHugePages(size int) {
	_ = syscall.Madvise(make([]byte, size), syscall.MADV_HUGEPAGE) // only the speed depends on it
	runtime.GC()                                                   // lets the heap reuse that range
}
