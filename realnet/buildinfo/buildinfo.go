// Package buildinfo reports the commit from which the program was built.
package buildinfo

import "runtime/debug"

// Revision returns the hash and time of the commit from which this binary was built. Each is
// "unknown" if the build did not record it.
func Revision() (commit, built string) {
	commit = "unknown"
	built = "unknown"
	if info, ok := debug.ReadBuildInfo(); ok {
		for _, s := range info.Settings {
			switch s.Key {
			case "vcs.revision":
				commit = s.Value
			case "vcs.time":
				built = s.Value
			}
		}
	}
	return commit, built
}
