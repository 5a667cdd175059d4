package subset

// Kind classifies types.
type Kind int

// The kinds of types.
//
// A Natural is never the result of arithmetic. Variables and keys are never Integers, so every step
// preserves the types of the variables, and no function is applied outside its domain.
const (
	Boolean  Kind = iota
	Integer       // the result of arithmetic, or a positive literal
	Zero          // the literal 0, which belongs to every Natural
	Natural       // a set that is defined as Nat
	Node          // the constant Node, which is any non-empty set
	NodeSet       // SUBSET Node
	NodeSets      // SUBSET (SUBSET Node)
	Function      // [Key -> Elem]
)

// Type is a set of values. Types other than functions are equal if their pointers are equal.
type Type struct {
	Kind Kind
	Name string // name of a Natural or of Node
	Key  *Type  // domain of a Function
	Elem *Type  // range of a Function, or the elements of a set
}

var (
	booleanType  = &Type{Kind: Boolean, Name: "BOOLEAN"}
	integerType  = &Type{Kind: Integer, Name: "Int"}
	zeroType     = &Type{Kind: Zero, Name: "{0}"}
	nodeType     = &Type{Kind: Node, Name: "Node"}
	nodeSetType  = &Type{Kind: NodeSet, Name: "SUBSET Node", Elem: nodeType}
	nodeSetsType = &Type{Kind: NodeSets, Name: "SUBSET (SUBSET Node)", Elem: nodeSetType}
)

// String returns the type in the notation of TLA+.
func (t *Type) String() string {
	if t.Kind == Function {
		return "[" + t.Key.String() + " -> " + t.Elem.String() + "]"
	}
	return t.Name
}

// Signature returns the types of the keys that lead from t to a single value, and the type of that
// value. A set of sets is treated as a function to BOOLEAN.
func (t *Type) Signature() (keys []*Type, result *Type) {
	for t.Kind == Function {
		keys = append(keys, t.Key)
		t = t.Elem
	}
	if t.Kind == NodeSets {
		return append(keys, t.Elem), booleanType
	}
	return keys, t
}

func (t *Type) numeric() bool { return t.Kind == Integer || t.Kind == Zero || t.Kind == Natural }

// contains reports whether every value of u is a value of t.
func (t *Type) contains(u *Type) bool {
	if t.Kind == Function && u.Kind == Function {
		return t.Key == u.Key && t.Elem.contains(u.Elem)
	}
	return t == u || t.Kind == Natural && u.Kind == Zero || t.Kind == Integer && u.numeric()
}

// union returns a type that contains both t and u.
func union(line int, t, u *Type) *Type {
	switch {
	case t.contains(u):
		return t
	case u.contains(t):
		return u
	case !t.numeric() || !u.numeric():
		reject(line, "the types %s and %s do not match", t, u)
	}
	return integerType
}

// typeOf returns the type that e denotes, or nil if e is not a type.
func (r *reader) typeOf(e *syntax) *Type {
	switch {
	case e.op == Name && e.args == nil:
		return r.types[e.text]
	case e.op == subsets && r.typeOf(e.args[0]) == nodeType:
		return nodeSetType
	case e.op == subsets && r.typeOf(e.args[0]) == nodeSetType:
		return nodeSetsType
	case e.op == functions:
		return &Type{Kind: Function, Key: r.keyType(e.args[0]), Elem: r.requireType(e.args[1])}
	default:
		return nil
	}
}

func (r *reader) requireType(e *syntax) *Type {
	t := r.typeOf(e)
	if t == nil {
		reject(e.line, "a type is required here")
	}
	return t
}

func (r *reader) keyType(e *syntax) *Type {
	t := r.requireType(e)
	if t.Kind != Natural && t.Kind != Node {
		reject(e.line, "%s cannot be the domain of a function", t)
	}
	return t
}
