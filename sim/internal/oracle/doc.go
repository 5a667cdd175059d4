// Package oracle knows what no node can know, and judges by it what nodes say and do.
//
// It reads what is durable on every disk from the bytes themselves, with a reader of its own
// ([Ledger]), and computes from that which values are chosen ([Ghost]). The checks here are about
// consensus and about the replicated state: they get a message, an entry or a state, and return
// a [Violation] or nil. None of them looks into a node, so none can be fooled by one.
//
// Each check has cases ([Case]) in the tests: histories made by hand, with one flaw and without
// it. It must fire on the first and stay silent on the second.
//
// logbytes.go reads what is written to a log; ledger.go, ledger_ask.go and places.go keep what
// one log durably holds; ghost.go counts votes; members.go and setting.go compute which nodes vote
// and what is waived; check_*.go has a check each. case.go is what
// the cases are made of.
package oracle
