package spec

// AblationResult reports whether disabling one guard was detected.
type AblationResult struct {
	Guard string // name of the disabled guard, in the form "Action.guard"
	// DetectedBy is the name of a model whose state graph changed, or "a step that only this guard
	// rejects". It is empty if the change went undetected.
	DetectedBy string
}

// Ablate verifies that every guard is tested, by disabling each in turn and reporting whether the
// change is detected. A change is detected if a scripted invalid step is no longer rejected, or if
// the state graph of a bounded model no longer has the recorded size.
func Ablate() []AblationResult {
	var all []AblationResult
	for _, act := range actions {
		for k := range act.guards {
			g := &act.guards[k]
			all = append(all, AblationResult{act.Name + "." + g.name, detectedBy(act, g)})
		}
	}
	return all
}

func detectedBy(act *Action, g *guard) string {
	if hasGuardCase(act, g) {
		return "a step that only this guard rejects"
	}
	for k := range Models {
		if m := &Models[k]; m.Quick && m.differs(g.id) {
			return m.Name
		}
	}
	return ""
}

func hasGuardCase(act *Action, g *guard) bool {
	for k := range guardCases {
		if r := &guardCases[k]; r.act == act && r.guard == g.name && r.isSoleObstacle(g.id) {
			return true
		}
	}
	return false
}

// differs reports whether disabling the given guard changes the size of the model's state graph or
// violates an invariant. The search stops once it exceeds the recorded number of states.
func (m *Model) differs(without Guard) bool {
	g := Enumerate(&m.Config, without, m.States, nil)
	return g.LimitReached || g.Violated != "" || g.States != m.States || g.Steps != m.Steps
}
