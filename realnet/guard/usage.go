package guard

import (
	"cmp"
	"maps"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/openvstorage/arakoon-go/kvstore/command"
)

const (
	// usagePeriod is the time after which a client's counters start again. A report covers the current period and
	// the previous one.
	usagePeriod = 15 * time.Second
	// maxClients is the number of clients for which a node keeps counters.
	maxClients = 4096
	// maxKeyBytes is the length to which the keys in reports and in the log are truncated.
	maxKeyBytes = 120
	// slowRequestInterval is the minimum time between two log lines about slow requests, and between two about costly
	// ones.
	slowRequestInterval = time.Second
)

// These constants estimate the processor time that a request needs apart from Request.Working. A received byte costs
// more than a sent one, because it is also hashed, replicated and written to the disk.
const (
	requestCost      = 20 * time.Microsecond
	receivedByteCost = 10 * time.Nanosecond
	sentByteCost     = time.Nanosecond
	connectionCost   = 500 * time.Microsecond
)

// Request describes a completed request, or one message of a stream. It has no field for a value, so that no value can
// reach the log or a report.
type Request struct {
	Operation string
	// Key and End are the keys that the request names, in the form of an mvcc.Span. Both are empty if it names none.
	Key, End       string
	Received, Sent int // sizes in bytes
	// Took is the time from the arrival of the request to its response, or 0 for a request that may wait
	// indefinitely and is never logged.
	Took time.Duration
	// Working is the part of that time in which the node scanned keys, applied the update or checked a password.
	Working time.Duration
}

func (r *Request) cost() time.Duration {
	return r.Working + requestCost + time.Duration(r.Received)*receivedByteCost + time.Duration(r.Sent)*sentByteCost
}

// keys describes the keys of the request in printable ASCII.
func (r *Request) keys() string {
	_, prefixEnd := command.PrefixBounds(r.Key)
	switch {
	case r.End == "":
		return printable(r.Key)
	case r.End == "\x00" && r.Key <= "\x00":
		return "all keys"
	case r.End == "\x00":
		return "from " + printable(r.Key)
	case r.End == prefixEnd.Key:
		return "prefix " + printable(r.Key)
	default:
		return "from " + printable(r.Key) + " to " + printable(r.End)
	}
}

func printable(key string) string {
	if len(key) > maxKeyBytes {
		key = key[:maxKeyBytes] + "..."
	}
	quoted := command.Quote(key)
	return quoted[1 : len(quoted)-1]
}

// Record adds a request that has ended at the time now to the counters of the account's client, and logs the request
// if it was slow. It does not retain r or its keys.
func (a *Account) Record(now time.Time, r *Request) {
	g := a.gate
	for !a.usage.Load().add(now.Sub(g.start), r) {
		a.usage.Store(g.usage.find(a.id))
	}
	// A costly request makes many others slow. It has a rate limit of its own, so that they cannot hide it.
	switch {
	case r.Took == 0:
	case g.CostlyAfter > 0 && r.Working >= g.CostlyAfter:
		a.logRequest("costly request", r)
	case g.SlowAfter > 0 && r.Took >= g.SlowAfter:
		a.logRequest("slow request", r)
	}
}

// RecordConnection counts the setup of the account's connection as a request.
func (a *Account) RecordConnection() {
	a.Record(time.Now(), &Request{Operation: "connect", Working: connectionCost})
}

func (a *Account) logRequest(cause Cause, r *Request) {
	if !a.hasRole() {
		return // an unauthenticated client could otherwise fill the log by sending its requests slowly
	}
	a.gate.slowRequests.Warn(cause, "user", a.id.User, "remote", a.remote, "operation", r.Operation, "keys", r.keys(),
		"request_bytes", r.Received, "response_bytes", r.Sent,
		"waiting", max(r.Took-r.Working, 0).Round(time.Millisecond).String(),
		"working", r.Working.Round(time.Millisecond).String())
}

// ClientID identifies the connections of one user from one host.
type ClientID struct {
	User    string `json:"user"`
	Address string `json:"address"` // an IPv4 address, or an IPv6 network
}

// ClientLoad is the load that a client has caused in the last 15 to 30 seconds.
type ClientLoad struct {
	ClientID
	// Load estimates the number of processors that the client has kept busy on the nodes that it is connected to.
	Load     float64 `json:"load"`
	Requests float64 `json:"requests_per_second"` // includes new connections, and each message of a stream
	Received float64 `json:"received_bytes_per_second"`
	Sent     float64 `json:"sent_bytes_per_second"`
	Idle     float64 `json:"idle_seconds"` // time since the client's latest request
	// Operation and Keys describe an example of the requests that have caused most of the load.
	Operation string `json:"operation"`
	Keys      string `json:"keys"`
}

// Clients returns the load of the clients that have recently used this node, busiest first.
func (g *Gate) Clients() []ClientLoad {
	g.usage.mu.Lock()
	defer g.usage.mu.Unlock()
	return g.usage.report(time.Since(g.start))
}

// MergeClients adds up the loads that several nodes have reported for each client, and returns the busiest first.
func MergeClients(loads []ClientLoad) (merged []ClientLoad) {
	slices.SortFunc(loads, byLoad) // a client keeps the example from the node on which its load is highest
	index := map[ClientID]int{}
	for _, l := range loads {
		i, known := index[l.ClientID]
		if !known {
			index[l.ClientID] = len(merged)
			merged = append(merged, l)
			continue
		}
		sum := &merged[i]
		sum.Load += l.Load
		sum.Requests += l.Requests
		sum.Received += l.Received
		sum.Sent += l.Sent
		sum.Idle = min(sum.Idle, l.Idle)
	}
	slices.SortFunc(merged, byLoad)
	return merged
}

func byLoad(a, b ClientLoad) int { return cmp.Compare(b.Load, a.Load) }

// usageTable holds the counters of at most maxClients clients, whether or not they are connected.
type usageTable struct {
	start time.Time // the times in the counters are relative to it

	mu      sync.Mutex
	clients map[ClientID]*usage
}

// find returns the counters of a client. If the table is full, it keeps only the busier half, so that clients that
// come and go cannot displace the cause of the load.
func (t *usageTable) find(id ClientID) *usage {
	t.mu.Lock()
	defer t.mu.Unlock()
	if u := t.clients[id]; u != nil {
		return u
	}
	if len(t.clients) >= maxClients {
		t.keepBusierHalf()
	}
	t.clients[id] = &usage{}
	return t.clients[id]
}

func (t *usageTable) keepBusierHalf() {
	loads := t.report(time.Since(t.start))
	kept := map[ClientID]*usage{}
	for _, l := range loads[:min(len(loads), maxClients/2)] {
		kept[l.ClientID] = t.clients[l.ClientID]
		delete(t.clients, l.ClientID)
	}
	for u := range maps.Values(t.clients) { // order does not matter
		u.dropped.Store(true)
	}
	t.clients = kept
}

// report returns the loads that are not zero, busiest first. t.mu must be held.
func (t *usageTable) report(now time.Duration) (loads []ClientLoad) {
	for id, u := range t.clients { // the result is sorted below
		if l := u.load(now); l.Requests > 0 {
			l.ClientID = id
			loads = append(loads, l)
		}
	}
	slices.SortFunc(loads, byLoad)
	return loads
}

// usage holds the counters of one client. It has its own lock, so that the requests of different clients do not
// contend.
type usage struct {
	dropped atomic.Bool // true once the table no longer contains the counters

	mu                sync.Mutex
	latest            time.Duration // end of the latest request
	period            time.Duration // start of the current period
	current, previous counts

	// example is chosen by a weighted majority vote (Boyer and Moore, 1981). The requests with its operation and
	// folder add their cost to the field lead, and all other requests subtract their cost. If one such group causes
	// more than half of the load, the example belongs to it.
	example Request
	lead    time.Duration
}

type counts struct {
	cost                     time.Duration
	requests, received, sent int
}

// add counts a request. It returns false if u is nil or no longer in the table.
func (u *usage) add(now time.Duration, r *Request) bool {
	if u == nil || u.dropped.Load() {
		return false
	}
	u.mu.Lock()
	defer u.mu.Unlock()
	u.advance(now)
	cost := r.cost()
	u.latest = now
	u.current.cost += cost
	u.current.requests++
	u.current.received += r.Received
	u.current.sent += r.Sent
	u.vote(r, cost)
	return true
}

// advance starts a new period if the current one has ended.
func (u *usage) advance(now time.Duration) {
	if now < u.period+usagePeriod {
		return
	}
	u.previous = u.current
	if now >= u.period+2*usagePeriod {
		u.previous = counts{}
	}
	u.current = counts{}
	u.period = now.Truncate(usagePeriod)
	u.lead = min(u.lead, u.previous.cost) // earlier requests no longer count
}

func (u *usage) vote(r *Request, cost time.Duration) {
	if r.Operation == u.example.Operation && folderOf(r.Key) == folderOf(u.example.Key) {
		u.lead += cost
		return
	}
	u.lead -= cost
	if u.lead < 0 {
		u.lead = -u.lead
		u.example = Request{Operation: r.Operation, Key: ShortKey(r.Key), End: ShortKey(r.End)}

	}
}

// folderOf returns a key up to its last slash, but at least its first four bytes, which distinguish keys without slashes.
func folderOf(key string) string {
	key = key[:min(len(key), maxKeyBytes)]
	return key[:max(strings.LastIndexByte(key, '/')+1, min(len(key), 4))]
}

// ShortKey returns a copy of as much of a key as a report shows. Retaining the key itself could keep a large request in
// memory that no claim covers.
func ShortKey(key string) string { return strings.Clone(key[:min(len(key), maxKeyBytes+1)]) }

func (u *usage) load(now time.Duration) ClientLoad {
	u.mu.Lock()
	defer u.mu.Unlock()
	u.advance(now)
	seconds := max(min(now, usagePeriod+now%usagePeriod), time.Second).Seconds()
	return ClientLoad{
		Load:      (u.current.cost + u.previous.cost).Seconds() / seconds,
		Requests:  float64(u.current.requests+u.previous.requests) / seconds,
		Received:  float64(u.current.received+u.previous.received) / seconds,
		Sent:      float64(u.current.sent+u.previous.sent) / seconds,
		Idle:      max(now-u.latest, 0).Seconds(),
		Operation: u.example.Operation,
		Keys:      u.example.keys(),
	}
}
