package proved

import "strings"

// Action is a step of the module with its arguments.
type Action interface {
	// Index returns the position of the action in ActionNames.
	Index() int
	// Check returns the first guard that is false in s, or nil if the step is enabled. It skips the
	// guard s.Ignored. It does not modify s and does not allocate.
	Check(s *State) *Rule
	// Explain records why Check has returned the rule for the same state.
	Explain(s *State, rule *Rule, x *Explanation)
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

// Citation returns the words with which a failure report identifies the rule. They omit the names, which
// suggest particular bugs although any bug may violate the rule.
func (r *Rule) Citation() string {
	return "a rule of " + r.Action + " (" + strings.TrimSuffix(r.Text, ".") + ")"
}

// ActionDoc returns the comment of the rule's action, which defines its arguments.
func (r *Rule) ActionDoc() string { return meanings[r.Action] }

// Property is an invariant or a theorem.
type Property struct {
	Name, Doc string
	// Variables lists the variables that occur in the formula, by their names in the module.
	Variables []string
	// Holds reports whether the property is true within the Focus.
	Holds func(*State, *Focus) bool
	// Explain records why Holds has returned false for the same arguments.
	Explain func(*State, *Focus, *Explanation)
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
