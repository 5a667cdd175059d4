package spec

import (
	"fmt"
	"strings"
)

// Model is a bounded model together with the size of its state graph according to TLC. See
// tla/README.md.
type Model struct {
	Name   string
	Config Config
	States int  // number of distinct states
	Steps  int  // number of actions executed from all states, or 0 if not recorded
	Quick  bool // whether the model is small enough for every test run
}

// base returns the default configuration, with three voters and two ballots, after applying change
// to it.
func base(change func(*Config)) Config {
	c := Config{Nodes: 3, Voters: 0b111, Standing: 2, MaxBallot: 2, MaxInst: 1, Window: 1, HoleFree: true}
	change(&c)
	return c
}

// Models lists the models on which this package is compared with TLC. Those whose names start with
// MC also exist in tla/models. Those whose names start with OR are smaller, so that every test run
// can enumerate them.
var Models = []Model{
	{Name: "ORlease", States: 4_107, Steps: 10_061, Quick: true, Config: base(func(c *Config) {
		c.Nodes = 2
		c.Voters = 0b11
		c.Crashers = 0b10
		c.SplitSync = true
		c.MaxCrash = 1
		c.LeaseM = 1
		c.LeaseA = 3
		c.Drift = 1
		c.MaxRound = 1
	})},
	{Name: "ORsnap", States: 3_259, Steps: 6_360, Quick: true, Config: base(func(c *Config) {
		c.Nodes = 2
		c.Voters = 0b11
		c.Crashers = 0b01
		c.SplitSync = true
		c.MaxCrash = 1
		c.MaxSnap = 1
		c.MaxInst = 2
		c.Window = 1
	})},
	{Name: "ORgrant", States: 7_814, Steps: 37_145, Quick: true, Config: base(func(c *Config) {
		c.MaxBallot = 1
		c.Standing = 1
		c.Crashers = 0b100
		c.SplitSync = true
		c.MaxCrash = 1
		c.LeaseM = 1
		c.LeaseA = 3
		c.Drift = 1
		c.MaxRound = 1
	})},
	{Name: "ORzone", States: 297, Steps: 1_258, Quick: true, Config: base(func(c *Config) {
		c.Nodes = 4
		c.Zones = []Set{0b010, 0b101}
		c.MaxBallot = 1
		c.Standing = 1
	})},
	{Name: "MCtiny", States: 8_274, Steps: 27_618, Quick: true, Config: base(func(c *Config) {
		c.Crashers = 0b100
		c.SplitSync = true
		c.MaxCrash = 1
	})},
	{Name: "MCcore", States: 44_445, Steps: 155_554, Quick: true, Config: base(func(c *Config) {
		c.MaxInst = 2
		c.Window = 2
	})},
	{Name: "MChole", States: 60_896, Config: base(func(c *Config) {
		c.MaxInst = 2
		c.Window = 2
		c.HoleFree = false
	})},
	{Name: "MCsnap", States: 71_181, Config: base(func(c *Config) {
		c.Crashers = 0b001
		c.SplitSync = true
		c.MaxCrash = 1
		c.MaxSnap = 2
	})},
	{Name: "MClease0", States: 175_988, Config: base(func(c *Config) {
		c.LeaseM = 1
		c.LeaseA = 3
		c.Drift = 1
		c.MaxRound = 1
	})},
}

// TLC returns the contents of a TLC configuration file for c. The file specifies no invariants.
func (c *Config) TLC() string {
	zones := make([]string, len(c.Zones))
	for k, z := range c.Zones {
		zones[k] = c.nodeSet(z)
	}
	nodes := Set(1)<<c.Nodes - 1
	return fmt.Sprintf(`SPECIFICATION Spec
CHECK_DEADLOCK FALSE
CONSTANTS
  Node = %s
  Voter = %s
  Zones = %s
  MaxBallot = %d
  Standing = %d
  MaxInst = %d
  Window = %d
  Crasher = %s
  SplitSync = %s
  HoleFree = %s
  MaxCrash = %d
  MaxSnap = %d
  LeaseM = %d
  LeaseA = %d
  Drift = %d
  MaxRound = %d
  Bug = {}
`, c.nodeSet(nodes), c.nodeSet(c.Voters), "{"+strings.Join(zones, ", ")+"}", c.MaxBallot, c.Standing, c.MaxInst, c.Window,
		c.nodeSet(c.Crashers), truth(c.SplitSync), truth(c.HoleFree), c.MaxCrash, c.MaxSnap, c.LeaseM, c.LeaseA, c.Drift, c.MaxRound)
}

func (c *Config) nodeSet(s Set) string {
	var names []string
	for n := range c.Nodes {
		if s.Has(n) {
			names = append(names, fmt.Sprint(n+1))
		}
	}
	return "{" + strings.Join(names, ", ") + "}"
}

func truth(b bool) string { return strings.ToUpper(fmt.Sprint(b)) }

// Find returns the model with the given name, or nil if there is none.
func Find(name string) *Model {
	for k := range Models {
		if Models[k].Name == name {
			return &Models[k]
		}
	}
	return nil
}
