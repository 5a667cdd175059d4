package admission

import "github.com/openvstorage/arakoon-go/core"

const (
	// updateCost is the cost of an update, in bytes, in addition to its size and core.Demand.Cost.
	updateCost = 256
	// CostlyWork is the work that keeps the applier busy for tens of milliseconds. An update with more
	// work is costly. It is also the total work in flight at which further Expensive updates wait.
	CostlyWork = 4 << 20
	// UncertainDivisor determines the price of work that an update may do, but probably will not. If all
	// such work is done after all, the updates in flight take about as long as a few of the largest size.
	UncertainDivisor = 128
	// maxRemembered bounds the number of idle clients about which a Scheduler keeps information.
	maxRemembered = 1024
)

// Scheduler limits the updates that are in flight, and admits the others in fair order. An update
// is in flight from its admission until the host calls Done, normally after applying it.
//
// Updates are applied one at a time, so each one delays all that were admitted after it. An update has a
// cost, which follows from its size, and does work, which depends on the stored data (see expectedWork).
// A little work simply adds to the cost. Updates with more work are Expensive, and have a limit of their
// own, so that the others pass them. The measured work is charged to the client's next turn.
type Scheduler[T any] struct {
	// Window is the total cost in flight, in bytes, at which further updates wait. While the total
	// is lower, an update of any cost is admitted.
	Window int64
	// Forwards is true if the admitted updates then pass through the master's Scheduler, which limits
	// the work in flight for all clients together. This Scheduler then applies that limit to each client
	// separately. Otherwise an update would first wait here for the whole round trip of another client's
	// costly update, and then wait again on the master.
	Forwards bool
	// Pause selects the updates that wait even if the limits would admit them.
	Pause Pause
	// Discount divides the core.Demand.Cost that an update adds to the window, if it is greater than 1.
	// The host raises it while updates spend their time in flight waiting for a quorum.
	Discount int64

	cost, work usage // totals of the tickets in flight
	// grown is the running total of Update.growth for all admitted updates, and settled is the part of
	// it that is no longer in flight.
	grown, settled int64
	// excess holds the work by which the recent updates of a client have exceeded their estimates.
	excess map[string]int64
	// recent holds the cost that was admitted in the current and in the previous period.
	recent   [2]usage
	waiting  Queue // of *waitingUpdate[T]
	total    Backlog
	backlogs map[string]Backlog     // by client, only for clients with waiting updates
	ordered  map[uint64]orderedConn // by connection, only while it has waiting updates
	shedding shedding
}

// Pause is a set of updates that a Scheduler holds back, so that the appliers have time for other work.
type Pause uint8

// Each value of Pause includes the updates of the previous one.
const (
	PauseNone   Pause = iota
	PauseCostly       // updates with more than CostlyWork
	PauseBulk         // updates whose cost and work exceed SmallBytes
)

// Covers reports whether p includes an update with the given cost and work.
func (p Pause) Covers(cost, work int64) bool {
	return p >= PauseCostly && work > CostlyWork || p == PauseBulk && cost+work > SmallBytes
}

// usage is an amount that is divided among clients.
type usage struct {
	total    int64
	byClient map[string]int64 // without zeros
}

func (u *usage) add(client string, amount int64) {
	if amount == 0 {
		return
	}
	if u.byClient == nil {
		u.byClient = map[string]int64{}
	}
	u.total += amount
	u.byClient[client] += amount
	if u.byClient[client] == 0 {
		delete(u.byClient, client)
	}
}

// periodWindows is the cost that is admitted in one period, as a multiple of the window.
const periodWindows = 4

// Update describes an update to a Scheduler.
type Update struct {
	core.Demand
	Bytes int // size of the encoded update
	// Ordered is true if the update must not pass earlier ordered updates of its connection.
	Ordered bool
}

// Ticket represents an update in flight. The zero Ticket represents none.
type Ticket struct {
	// Cost and Work are the amounts that count against the two limits. Work is 0 unless the update is
	// Expensive.
	Cost, Work int64

	path     Path
	growth   int64
	estimate int64 // core.Demand.Work
	variable bool  // whether the update has core.Demand.VariableSteps
}

// Backlog is the number and the total size of a set of waiting updates.
type Backlog struct{ Updates, Bytes int }

type waitingUpdate[T any] struct {
	Update
	class Class
	seen  int64 // Scheduler.settled when the update arrived
	value T
}

// orderedConn keeps the waiting updates of an ordered connection in one class, and thus in order.
type orderedConn struct {
	class   Class
	updates int
}

func (u *Update) cost() int64 { return int64(u.Bytes) + int64(u.Cost) + updateCost }

// growth estimates the work that u adds to a later scan of the keys that it writes.
func (u *Update) growth() int64 { return int64(u.Bytes) + int64(u.Cost)/16 }

func (u *Update) class(work int64) Class {
	switch {
	case work > SmallBytes:
		return Expensive
	case u.cost()+work > SmallBytes:
		return Large
	default:
		return Small
	}
}

// expectedWork returns the price for the work of an update that arrived when s.settled was seen.
//
// The estimate comes from a state that lacks the updates which were in flight or waiting. Without an
// allowance for those, a client could send large values together with a thousand small requests that
// rewrite them, and all of these requests would be admitted at once.
func (s *Scheduler[T]) expectedWork(u *Update, seen int64) int64 {
	if u.VariableSteps == 0 {
		return int64(u.Work)
	}
	unseen := min((s.grown-seen+u.growth())/UncertainDivisor, CostlyWork)
	return int64(u.Work) + int64(u.VariableSteps)*unseen + s.excess[u.Client]
}

// Waiting returns the updates that have not been admitted.
func (s *Scheduler[T]) Waiting() Backlog { return s.total }

// Idle reports whether no update is in flight.
func (s *Scheduler[T]) Idle() bool { return s.cost.total == 0 && s.work.total == 0 }

// OverShare reports whether the named client must not add to a backlog with the given limit. Like a
// holder of memory, a client may use seven eighths of what the others have left.
func (s *Scheduler[T]) OverShare(client string, limit Backlog) bool {
	if s.total.Updates == 0 {
		return false
	}
	own := s.backlogs[client]
	return own.Updates > 0 && (own.Updates >= (limit.Updates-s.total.Updates+own.Updates)*7/8 ||
		own.Bytes >= (limit.Bytes-s.total.Bytes+own.Bytes)*7/8)
}

// TryAdmit admits an update if no other update is waiting and the limits allow it.
func (s *Scheduler[T]) TryAdmit(u Update) (Ticket, bool) {
	work := s.expectedWork(&u, s.settled)
	if s.total.Updates > 0 || s.cost.total >= s.Window || s.mustWait(&u, work) || s.crowdsOut(u.Client) {
		return Ticket{}, false
	}
	return s.admit(&u, u.class(work), work), true
}

func (s *Scheduler[T]) mustWait(u *Update, work int64) bool {
	return s.Pause.Covers(u.cost(), work) || work > SmallBytes && s.competingWork(u.Client) >= CostlyWork
}

// competingWork returns the work in flight that counts against the limit of a client.
func (s *Scheduler[T]) competingWork(client string) int64 {
	if s.Forwards {
		return s.work.byClient[client]
	}
	return s.work.total
}

// crowdsOut reports whether a client has a quarter of the window in flight while other clients have
// recently submitted a substantial load.
//
// The order of the queue alone is fair only to clients that always have updates waiting. A whole
// batch completes at once, and a client with a long backlog would fill the window again before the
// next updates of a client with a short backlog arrive.
func (s *Scheduler[T]) crowdsOut(client string) bool {
	if s.cost.total < s.Window/4 || s.cost.byClient[client] < s.Window/4 {
		return false
	}
	var byOthers int64
	for _, p := range s.recent {
		byOthers += p.total - p.byClient[client]
	}
	return byOthers >= s.Window/8
}

func (s *Scheduler[T]) admit(u *Update, class Class, work int64) Ticket {
	t := Ticket{Cost: u.cost(), path: Path{Client: u.Client, Class: class, Conn: u.Conn}, growth: u.growth(),
		estimate: int64(u.Work), variable: u.VariableSteps > 0}
	if s.Discount > 1 {
		t.Cost -= int64(u.Cost) - int64(u.Cost)/s.Discount
	}
	if work > SmallBytes {
		t.Work = work
	} else {
		t.Cost += work
	}
	if s.recent[0].total >= periodWindows*s.Window {
		s.recent = [2]usage{{}, s.recent[0]}
	}
	s.recent[0].add(u.Client, t.Cost)
	s.cost.add(u.Client, t.Cost)
	s.work.add(u.Client, t.Work)
	s.grown += t.growth
	return t
}

// Push makes an update wait for its turn.
func (s *Scheduler[T]) Push(u Update, value T) {
	if s.backlogs == nil {
		s.backlogs = map[string]Backlog{}
		s.ordered = map[uint64]orderedConn{}
	}
	w := &waitingUpdate[T]{Update: u, class: u.class(s.expectedWork(&u, s.settled)), seen: s.settled, value: value}
	if u.Ordered {
		if conn, busy := s.ordered[u.Conn]; busy {
			w.class = conn.class
		}
	}
	if u.Remaining > 0 {
		s.shedding.pending = true
		s.shedding.due = 0
	}
	s.count(w, 1)
	s.waiting.Push(Path{Client: u.Client, Class: w.class, Conn: u.Conn}, u.cost(), w)
}

// count adds a waiting update to the backlogs, or removes it if sign is -1.
func (s *Scheduler[T]) count(w *waitingUpdate[T], sign int) {
	s.total.Updates += sign
	s.total.Bytes += sign * w.Bytes
	own := s.backlogs[w.Client]
	own.Updates += sign
	own.Bytes += sign * w.Bytes
	if own.Updates > 0 {
		s.backlogs[w.Client] = own
	} else {
		delete(s.backlogs, w.Client)
	}
	if !w.Ordered {
		return
	}
	conn := orderedConn{class: w.class, updates: s.ordered[w.Conn].updates + sign}
	if conn.updates > 0 {
		s.ordered[w.Conn] = conn
	} else {
		delete(s.ordered, w.Conn)
	}
}

func (s *Scheduler[T]) first() *Entry {
	if s.total.Updates == 0 || s.cost.total >= s.Window {
		return nil
	}
	return s.waiting.Next(func(value any) Skip {
		w := value.(*waitingUpdate[T])
		switch {
		case s.crowdsOut(w.Client):
			return SkipClient
		case s.mustWait(&w.Update, s.expectedWork(&w.Update, w.seen)):
			return SkipClass
		default:
			return SkipNothing
		}
	})
}

// Ready reports whether Next would admit an update.
func (s *Scheduler[T]) Ready() bool { return s.first() != nil }

// Next admits the update whose turn it is. ok is false if the limits allow none.
func (s *Scheduler[T]) Next() (value T, t Ticket, ok bool) {
	e := s.first()
	if e == nil {
		return value, t, false
	}
	s.waiting.Take(e)
	w := e.Value.(*waitingUpdate[T])
	s.count(w, -1)
	return w.value, s.admit(&w.Update, w.class, s.expectedWork(&w.Update, w.seen)), true
}

// RemoveFunc removes the waiting updates for which remove returns true. It visits them in the order
// of their arrival. remove must not add or remove updates.
func (s *Scheduler[T]) RemoveFunc(remove func(T) bool) {
	s.removeFunc(func(w *waitingUpdate[T]) bool { return remove(w.value) })
}

func (s *Scheduler[T]) removeFunc(remove func(*waitingUpdate[T]) bool) {
	for e := s.waiting.Oldest(); e != nil; {
		next := e.Newer()
		if w := e.Value.(*waitingUpdate[T]); remove(w) {
			s.waiting.Remove(e)
			s.count(w, -1)
		}
		e = next
	}
}

// Measured records the work that was done when the ticket's update was applied, in addition to its
// known cost.
func (s *Scheduler[T]) Measured(t Ticket, work int64) {
	if work > 0 {
		s.waiting.Charge(t.path, work)
	}
	if !t.variable {
		return
	}
	// The excess fades gradually, so that one cheap update does not make up for a costly one.
	if excess := max(work-t.estimate, s.excess[t.path.Client]/2); excess > SmallBytes {
		remember(&s.excess, t.path.Client, excess)
	} else {
		delete(s.excess, t.path.Client)
	}
}

// remember stores a value for a client. It first forgets all clients if there are too many.
func remember[V any](byClient *map[string]V, client string, value V) {
	if *byClient == nil || len(*byClient) >= maxRemembered {
		*byClient = map[string]V{}
	}
	(*byClient)[client] = value
}

// Done records that the ticket's update is no longer in flight.
func (s *Scheduler[T]) Done(t Ticket) {
	s.cost.add(t.path.Client, -t.Cost)
	s.work.add(t.path.Client, -t.Work)
	s.settled += t.growth
}
