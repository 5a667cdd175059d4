//go:build e2e && !linux

package scale

// evictFromCache does nothing, because only Linux can drop a single file from the page cache.
func evictFromCache(string) {}
