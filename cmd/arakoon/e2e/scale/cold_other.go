//go:build !linux

package scale

// dropCache: this system keeps what it has of a file.
func dropCache(string) {}
