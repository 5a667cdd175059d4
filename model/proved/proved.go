package proved

import "strings"

// Action is a step of the module with its arguments.
type Action interface {
	// Name returns the name of the action in the module.
	Name() string
	// Check returns the first guard that is false in s, or nil if the step is enabled. It skips the
	// guard s.Ignored. It does not modify s and does not allocate.
	Check(s *State) *Rule
	// Apply performs the updates without checking the guards. All new values are computed in the state
	// before the step.
	Apply(s *State)
}

// Rule is a guard of an action. Rules are compared by their pointers.
type Rule struct {
	// Action is the name of the action. A guard that two actions share has one Rule for each.
	Action string
	// Names lists the bugs that omit the guard.
	Names []string
	Text  string
}

// String returns the action, the names and the text of the rule.
func (r *Rule) String() string {
	return r.Action + "/" + strings.Join(r.Names, ",") + ": " + r.Text
}

// Property is an invariant or a theorem.
type Property struct {
	Name, Doc string
	// Variables lists the variables that occur in the formula, by their names in the module.
	Variables []string
	// Check returns "" if the property holds. Otherwise it returns values of the leading universally
	// quantified variables for which the property is false, such as "n=2 i=17". The Focus may be nil.
	Check func(*State, *Focus) string
}

// Init returns the initial state.
func Init(c Constants) *State { return &State{Constants: c} }

// Clone returns an independent copy of s. See [State.CopyTo].
func (s *State) Clone() *State {
	clone := new(State)
	s.CopyTo(clone)
	return clone
}

// CopyTo makes target an independent copy of s, without allocating. The two states share their maps
// until either modifies them.
//
// The first copy after a modification writes to s in order to mark its maps as shared. Any further
// copies only read s, so they may be made concurrently.
func (s *State) CopyTo(target *State) {
	s.share()
	*target = *s
}

// MentionNode adds n to the set Node. It panics unless n is between 0 and 255.
func (s *State) MentionNode(n Node) { s.nodes = s.nodes.With(n) }
