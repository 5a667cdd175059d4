package host

import (
	"cmp"
	"fmt"
	"path"
	"regexp"
	"runtime"
	"runtime/debug"
	"slices"
	"strconv"
	"strings"
	"sync"
)

// goroutine describes one goroutine in a stack dump.
type goroutine struct {
	id int
	// state is the wait reason, such as "sync.Mutex.Lock". It contains "(durable)" if the goroutine
	// is blocked in a way that allows virtual time to advance.
	state  string
	bubble int // ID of the synctest bubble, or 0 if the goroutine is not in one
	frames []frame
}

// Goroutines is a list of goroutines.
type Goroutines []goroutine

// frame is one call in a stack trace. Frames are ordered innermost first, and the last frame is the
// go statement that created the goroutine.
type frame struct {
	function, line string
	owner          owner
	creator        bool // true for the go statement
}

// owner classifies the code of a frame.
type owner uint8

const (
	standardLibrary owner = iota
	harness               // the cluster, the clients, package testing, and the libraries that they call
	library               // another module that the program under test calls
	application           // the tests, and the other code of their module
)

var goroutineHeader = regexp.MustCompile(`^goroutine (\d+) .*?\[([^,\]]+)(?:.*synctest bubble (\d+))?`)

// parseGoroutines parses the output of runtime.Stack.
func parseGoroutines(dump []byte) (all Goroutines) {
	for text := range strings.SplitSeq(string(dump), "\n\n") {
		lines := strings.Split(text, "\n")
		header := goroutineHeader.FindStringSubmatch(lines[0])
		if header == nil {
			continue
		}
		g := goroutine{state: header[2]}
		g.id, _ = strconv.Atoi(header[1])
		g.bubble, _ = strconv.Atoi(header[3])
		for i := 2; i < len(lines); i++ {
			if location, isLocation := strings.CutPrefix(lines[i], "\t"); isLocation {
				g.frames = append(g.frames, parseFrame(lines[i-1], location))
			}
		}
		assignOwners(g.frames)
		all = append(all, g)
	}
	return all
}

// parseFrame parses the two lines of one call in a stack dump.
func parseFrame(call, location string) frame {
	location, _, _ = strings.Cut(location, " +0x")
	if creator, isCreator := strings.CutPrefix(call, "created by "); isCreator {
		creator, _, _ = strings.Cut(creator, " in goroutine")
		return frame{function: creator, line: location, creator: true}
	}
	return frame{function: call[:max(strings.LastIndexByte(call, '('), 0)], line: location}
}

// self returns the goroutine ID and the synctest bubble of the caller. The stack frames in the
// result are incomplete and must not be used.
func self() goroutine {
	header := make([]byte, 100)
	return parseGoroutines(header[:runtime.Stack(header, false)])[0]
}

// Goroutines returns all goroutines in the cluster's synctest bubble, except the calling one, in the order of their IDs.
func (c *Cluster) Goroutines() Goroutines {
	for size := 1 << 20; ; size *= 4 {
		dump := make([]byte, size)
		if n := runtime.Stack(dump, true); n < size {
			all := parseGoroutines(dump[:n])[1:].only(func(g goroutine) bool { return g.bubble == int(c.bubble.Load()) })
			slices.SortFunc(all, func(a, b goroutine) int { return cmp.Compare(a.id, b.id) })
			return all
		}
	}
}

func (gs Goroutines) only(keep func(goroutine) bool) Goroutines {
	return slices.DeleteFunc(slices.Clone(gs), func(g goroutine) bool { return !keep(g) })
}

// ofProgram returns the goroutines that belong to the program under test. It omits the internal
// goroutines of the clients, the cluster and package testing.
func (gs Goroutines) ofProgram() Goroutines {
	return gs.only(func(g goroutine) bool {
		return slices.ContainsFunc(g.frames, frame.ofProgram) || !slices.ContainsFunc(g.frames, frame.ofHarness)
	})
}

// leaked is like ofProgram, but also omits the goroutines that etcd's packages have started, such as that of a
// concurrency.Session. Those end when their client is closed.
func (gs Goroutines) leaked() Goroutines {
	return gs.ofProgram().only(func(g goroutine) bool {
		frames := g.programFrames()
		return len(frames) == 0 || slices.ContainsFunc(frames, func(f frame) bool { return !strings.HasPrefix(f.function, etcdClient) })
	})
}

// ofClientsAndNodes returns the goroutines that do not belong to the loop or to package testing.
func (gs Goroutines) ofClientsAndNodes() Goroutines {
	return gs.only(func(g goroutine) bool { return !g.calls("sched.(*Loop).Run") && !g.calls("testing/synctest.Test") })
}

// calls reports whether the name of a function on the stack of g contains part.
func (g goroutine) calls(part string) bool {
	return slices.ContainsFunc(g.frames, func(f frame) bool { return strings.Contains(f.function, part) })
}

// ByOrigin counts the goroutines by the outermost function on their stacks whose name contains part.
func (gs Goroutines) ByOrigin(part string) map[string]int {
	counts := map[string]int{}
	for _, g := range gs {
		for _, f := range slices.Backward(g.frames[:max(len(g.frames)-1, 0)]) {
			if strings.Contains(f.function, part) {
				counts[f.function]++
				break
			}
		}
	}
	return counts
}

// notDurablyBlocked returns the goroutines that prevent virtual time from advancing.
func (gs Goroutines) notDurablyBlocked() Goroutines {
	return gs.only(func(g goroutine) bool { return !strings.Contains(g.state, "(durable)") })
}

var blockedState = regexp.MustCompile(`^(sync\.|IO wait|chan |select)`)

// isBlocked reports whether g is blocked, rather than running or runnable.
func (g goroutine) isBlocked() bool { return blockedState.MatchString(g.state) }

// allBlocked reports whether gs is not empty and all of its goroutines are blocked.
func (gs Goroutines) allBlocked() bool {
	return len(gs) > 0 && !slices.ContainsFunc(gs, func(g goroutine) bool { return !g.isBlocked() })
}

const (
	module     = "github.com/openvstorage/arakoon-go/"
	etcdClient = "go.etcd.io/etcd/client/v3"
)

// harnessPrefixes holds the import paths of the cluster and the clients. It does not cover the packages that are
// built on etcd's client, such as concurrency, because they may be the code under test.
var harnessPrefixes = []string{"testing.", "testing/", "google.golang.org/grpc", "golang.org/x/net/",
	etcdClient + ".", etcdClient + "/internal/", etcdClient + "/credentials", "go.etcd.io/etcd/client/pkg/", "go.etcd.io/etcd/api/",
	module + "core", module + "kvstore", module + "realnet", module + "model", module + "sim"}

// assignOwners sets the owner of each frame. A library counts as part of the harness if the harness has called it.
// Otherwise a report would blame the logger of etcd's client for a loop that calls that client.
func assignOwners(frames []frame) {
	caller := standardLibrary
	for i, f := range slices.Backward(frames) {
		o := ownerOf(f)
		if o == library && caller == harness && !strings.HasPrefix(f.function, etcdClient) {
			o = harness
		}
		frames[i].owner = o
		caller = cmp.Or(o, caller)
	}
}

// ownerOf classifies a frame by its function alone. Other modules are recognized by a dot in the first element of
// the import path. The main module is checked separately, because its path need not contain a dot.
func ownerOf(f frame) owner {
	inPackage := func(prefix string) bool { return strings.HasPrefix(f.function, prefix) }
	first, _, nested := strings.Cut(f.function, "/")
	switch {
	case strings.Contains(f.line, "_test.go:"), inPackage(module) && strings.Contains(f.function, "/examples/"):
		return application
	case slices.ContainsFunc(harnessPrefixes, inPackage):
		return harness
	case mainModule() != "" && inPackage(mainModule()):
		return application
	case nested && strings.Contains(first, "."):
		return library
	default:
		return standardLibrary
	}
}

func (f frame) ofHarness() bool { return f.owner == harness }

// ofProgram reports whether f belongs to the program under test, which includes its libraries.
func (f frame) ofProgram() bool { return f.owner == application || f.owner == library }

// mainModule returns the path of the module under test, or "" if it is unknown.
var mainModule = sync.OnceValue(func() string {
	if info, ok := debug.ReadBuildInfo(); ok {
		return info.Main.Path
	}
	return ""
})

// Source returns the file name and line of the innermost call in stack that belongs to the application. If the
// application has made that call through a library, the library's innermost call follows. The result is "" if no
// call belongs to either.
func Source(stack []uintptr) string {
	var g goroutine
	calls := runtime.CallersFrames(stack)
	for more := len(stack) > 0; more; {
		var call runtime.Frame
		call, more = calls.Next()
		g.frames = append(g.frames, frame{function: call.Function, line: fmt.Sprint(call.File, ":", call.Line)})
	}
	assignOwners(g.frames)
	frames := g.programFrames()
	if len(frames) == 0 {
		return ""
	}
	innermost := path.Base(frames[0].line)
	if i := slices.IndexFunc(frames, func(f frame) bool { return f.owner == application }); i > 0 {
		return path.Base(frames[i].line) + " via " + innermost
	}
	return innermost
}

func (g goroutine) programFrames() []frame {
	return slices.DeleteFunc(slices.Clone(g.frames), func(f frame) bool { return !f.ofProgram() })
}

// relevantFrames returns the frames of g that belong to the program under test. If there are none, it returns
// those of the harness, or else the two outermost frames.
func (g goroutine) relevantFrames() []frame {
	frames := g.programFrames()
	if len(frames) == 0 {
		frames = slices.DeleteFunc(slices.Clone(g.frames), func(f frame) bool { return !f.ofHarness() })
	}
	if len(frames) == 0 {
		frames = g.frames[max(len(g.frames)-2, 0):]
	}
	return frames
}

// innermost returns the innermost relevant frame, or the zero value if g has no frames.
func (g goroutine) innermost() frame {
	if frames := g.relevantFrames(); len(frames) > 0 {
		return frames[0]
	}
	return frame{}
}

// origin identifies the task of g. It is the outermost relevant function that g runs.
func (g goroutine) origin() string {
	for _, f := range slices.Backward(g.relevantFrames()) {
		if !f.creator {
			return f.function
		}
	}
	return ""
}

// origins returns a string that identifies the tasks of the goroutines, regardless of their number and order.
func (gs Goroutines) origins() string {
	var all []string
	for _, g := range gs {
		all = append(all, g.origin())
	}
	slices.Sort(all)
	return strings.Join(slices.Compact(all), " ")
}

// lines formats the relevant frames of g. Of a deep stack, it formats only both ends.
func (g goroutine) lines() string {
	const inner, outer = 5, 2
	frames := g.relevantFrames()
	var text strings.Builder
	for i, f := range frames {
		switch {
		case i < inner || i >= len(frames)-outer:
			fmt.Fprintf(&text, "    %v\n", f)
		case i == inner:
			text.WriteString("    ...\n")
		}
	}
	return text.String()
}

// String returns the location and the name of the function.
func (f frame) String() string {
	name := f.function[strings.LastIndex(f.function, "/")+1:]
	if f.creator {
		name = "(goroutine started by " + name + ")"
	}
	return f.line + "  " + name
}

// packagePath returns the import path of the function.
func (f frame) packagePath() string {
	folder, name := path.Split(f.function)
	name, _, _ = strings.Cut(name, ".")
	return folder + name
}

// String formats the states and stack frames of the goroutines, omitting duplicates.
func (gs Goroutines) String() string {
	const most = 8
	var places []string
	for _, g := range gs {
		if place := "  " + strings.TrimSuffix(g.state, " (durable)") + ":\n" + g.lines(); !slices.Contains(places, place) {
			places = append(places, place)
		}
	}
	return strings.Join(places[:min(len(places), most)], "")
}
