package admission

import "github.com/openvstorage/arakoon-go/core"

const (
	// updateCost is the cost of an update, in bytes, in addition to its size and core.Demand.Cost.
	updateCost = 256
	// MaxExpensiveWork is the total core.Demand.MaxWork in flight at which further potentially
	// expensive updates wait. It admits two updates that scan ranges, or more of the cheaper kinds.
	MaxExpensiveWork = 512 << 20
	// CostlyWork is the measured work above which an update makes its client costly. While an
	// expensive update of a costly client is in flight, no further expensive update is admitted.
	CostlyWork = 4 << 20
	// maxCostlyClients bounds the memory for the set of costly clients.
	maxCostlyClients = 1024
)

// Scheduler limits the updates that are in flight, and admits the others in fair order. An update
// is in flight from its admission until the host calls Done, normally after applying it.
//
// Updates are applied one at a time, so each one delays all that were admitted after it. The work
// of some updates is unknown until then. The Scheduler therefore admits only a few of those at a
// time, and charges their measured work to the client's next turn. Updates of single keys pass the
// ones that wait.
type Scheduler[T any] struct {
	// Window is the total cost in flight, in bytes, at which further updates wait. While the total
	// is lower, an update of any cost is admitted.
	Window int64
	// Forwards is true if the admitted updates then pass through the master's Scheduler, which
	// enforces MaxExpensiveWork for all clients together. This Scheduler then applies that limit to
	// each client separately. Otherwise an update would first wait here for the whole round trip of
	// another client's costly update, and then wait again on the master.
	Forwards bool
	// Resting makes the expensive updates of costly clients wait. The host sets it for a while after
	// it has applied a costly update.
	Resting bool
	// Discount divides the core.Demand.Cost that an update adds to the window, if it is greater than 1.
	// The host raises it while updates spend their time in flight waiting for a quorum.
	Discount int64

	cost, maxWork int64            // totals of the tickets in flight
	inFlight      map[string]int64 // cost in flight by client, without zeros
	maxWorkOf     map[string]int64 // maxWork in flight by client, without zeros
	// recent holds the cost that was admitted in the current and in the previous period.
	recent   [2]period
	waiting  Queue[waitingUpdate[T]]
	total    Backlog
	backlogs map[string]Backlog     // by client, only for clients with waiting updates
	ordered  map[uint64]orderedConn // by connection, only while it has waiting updates
	costly   map[string]bool
}

// period holds the cost of the updates that were admitted one after another, up to a total of
// periodWindows times the window.
type period struct {
	total    int64
	byClient map[string]int64
}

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
	path          Path
	cost, maxWork int64
}

// Backlog is the number and the total size of a set of waiting updates.
type Backlog struct{ Updates, Bytes int }

type waitingUpdate[T any] struct {
	Update
	class Class
	value T
}

// orderedConn keeps the waiting updates of an ordered connection in one class, and thus in order.
type orderedConn struct {
	class   Class
	updates int
}

func (u *Update) cost() int64 { return int64(u.Bytes) + int64(u.Cost) + updateCost }

func (u *Update) class() Class {
	switch {
	case u.MaxWork > 0:
		return Expensive
	case u.cost() > SmallBytes:
		return Large
	default:
		return Small
	}
}

// Waiting returns the updates that have not been admitted.
func (s *Scheduler[T]) Waiting() Backlog { return s.total }

// Idle reports whether no update is in flight.
func (s *Scheduler[T]) Idle() bool { return s.cost == 0 && s.maxWork == 0 }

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
	if s.total.Updates > 0 || s.cost >= s.Window || s.mustWait(&u) || s.crowdsOut(u.Client) {
		return Ticket{}, false
	}
	return s.admit(&u, u.class()), true
}

func (s *Scheduler[T]) mustWait(u *Update) bool {
	return u.MaxWork > 0 && (s.competingWork(u.Client) >= MaxExpensiveWork || s.Resting && s.costly[u.Client])
}

// competingWork returns the core.Demand.MaxWork in flight that counts against the limit of a client.
func (s *Scheduler[T]) competingWork(client string) int64 {
	if s.Forwards {
		return s.maxWorkOf[client]
	}
	return s.maxWork
}

// crowdsOut reports whether a client has a quarter of the window in flight while other clients have
// recently submitted a substantial load.
//
// The order of the queue alone is fair only to clients that always have updates waiting. A whole
// batch completes at once, and a client with a long backlog would fill the window again before the
// next updates of a client with a short backlog arrive.
func (s *Scheduler[T]) crowdsOut(client string) bool {
	if s.cost < s.Window/4 || s.inFlight[client] < s.Window/4 {
		return false
	}
	var byOthers int64
	for _, p := range s.recent {
		byOthers += p.total - p.byClient[client]
	}
	return byOthers >= s.Window/8
}

func (s *Scheduler[T]) noteAdmitted(client string, cost int64) {
	if s.inFlight == nil {
		s.inFlight = map[string]int64{}
	}
	s.inFlight[client] += cost
	if s.recent[0].byClient == nil || s.recent[0].total >= periodWindows*s.Window {
		s.recent = [2]period{{byClient: map[string]int64{}}, s.recent[0]}
	}
	s.recent[0].total += cost
	s.recent[0].byClient[client] += cost
}

func (s *Scheduler[T]) admit(u *Update, class Class) Ticket {
	t := Ticket{path: Path{Client: u.Client, Class: class, Conn: u.Conn}, cost: u.cost(), maxWork: int64(u.MaxWork)}
	if s.Discount > 1 {
		t.cost -= int64(u.Cost) - int64(u.Cost)/s.Discount
	}
	if t.maxWork > 0 && s.costly[u.Client] {
		t.maxWork = MaxExpensiveWork
	}
	s.noteAdmitted(u.Client, t.cost)
	s.cost += t.cost
	s.addMaxWork(u.Client, t.maxWork)
	return t
}

func (s *Scheduler[T]) addMaxWork(client string, work int64) {
	if work == 0 {
		return
	}
	if s.maxWorkOf == nil {
		s.maxWorkOf = map[string]int64{}
	}
	s.maxWork += work
	s.maxWorkOf[client] += work
	if s.maxWorkOf[client] == 0 {
		delete(s.maxWorkOf, client)
	}
}

// Push makes an update wait for its turn.
func (s *Scheduler[T]) Push(u Update, value T) {
	if s.backlogs == nil {
		s.backlogs = map[string]Backlog{}
		s.ordered = map[uint64]orderedConn{}
	}
	w := waitingUpdate[T]{Update: u, class: u.class(), value: value}
	if u.Ordered {
		if conn, busy := s.ordered[u.Conn]; busy {
			w.class = conn.class
		}
	}
	s.count(&w, 1)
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

func (s *Scheduler[T]) first() *Entry[waitingUpdate[T]] {
	if s.total.Updates == 0 || s.cost >= s.Window {
		return nil
	}
	return s.waiting.Next(func(w waitingUpdate[T]) Skip {
		switch {
		case s.crowdsOut(w.Client):
			return SkipClient
		case s.mustWait(&w.Update):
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
	w := &e.Value
	s.count(w, -1)
	return w.value, s.admit(&w.Update, w.class), true
}

// RemoveFunc removes the waiting updates for which remove returns true. It visits them in the order
// of their arrival. remove must not add or remove updates.
func (s *Scheduler[T]) RemoveFunc(remove func(T) bool) {
	for e := s.waiting.Oldest(); e != nil; {
		next := e.Newer()
		if remove(e.Value.value) {
			s.waiting.Remove(e)
			s.count(&e.Value, -1)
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
	switch {
	case t.maxWork == 0:
	case work <= CostlyWork:
		delete(s.costly, t.path.Client)
	default:
		if s.costly == nil || len(s.costly) >= maxCostlyClients {
			s.costly = map[string]bool{}
		}
		s.costly[t.path.Client] = true
	}
}

// Done records that the ticket's update is no longer in flight.
func (s *Scheduler[T]) Done(t Ticket) {
	s.cost -= t.cost
	s.addMaxWork(t.path.Client, -t.maxWork)
	if left := s.inFlight[t.path.Client] - t.cost; left > 0 {
		s.inFlight[t.path.Client] = left
	} else {
		delete(s.inFlight, t.path.Client)
	}
}
