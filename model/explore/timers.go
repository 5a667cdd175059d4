package explore

import (
	"encoding/binary"

	"github.com/openvstorage/arakoon-go/core"
)

// The explorer's clock always reads frozenNow, and pending timers are set to the distant time named
// later. Any timer may fire at any moment or never. To fire one, the explorer loads the node with
// only that timer due.
const (
	frozenNow = core.Time(1) << 42
	later     = frozenNow + core.Time(1)<<50
)

// These constants are the indexes of the 64-bit words that core.Node.AppendTimers writes, and must
// match its order. The random number generator and the current time come first, followed by
// deadlines and timestamps, then backoff and pacing state, then eight lease rounds. The variable
// part starts at wordLists, with one timestamp per proposal in flight, one per potential successor,
// and three per peer.
const (
	wordJitter = iota
	wordNow
	wordProbe
	wordNotice
	wordCarriedUntil
	wordBump
	wordFetch
	wordCampaign
	wordAbstain
	wordRetry
	wordElectionDeadline
	wordReadySince
	wordLagBackoff
	wordLag
	wordHandUntil
	wordHandPush
	wordHandNotBefore
	wordReleaseAt
	wordReleaseUntil
	wordGrantEnd
	wordQuarantineEnd
	wordLeaseEnd
	wordBeat
	wordStepDown
	wordFreezePoint
	wordRepairAsk
	wordUndecided
	wordDamage
	wordSeenMasterUntil
	wordLeap
	wordReport
	wordPromotionSince
	wordFreezeAt
	wordPoll
	wordFreezes
	wordDoubled
	wordRetryBackoff
	wordLagBackoffWait
	wordLagCommit
	wordToSync
	wordToChoose
	wordFailedElections
	wordFetchStarted
	wordFetchTimeout
	wordMasterPeriod
	wordRounds
	wordsPerRound = 3
	leaseRounds   = 8
	wordsPerPeer  = 4
	wordLists     = wordRounds + wordsPerRound*leaseRounds
)

// timerPolicy specifies how a timer that does not fire is normalized.
type timerPolicy uint8

const (
	// policyLater sets the timer to the distant future, whether or not it was running.
	policyLater timerPolicy = iota
	// policyNever disables the timer.
	policyNever
	// policyKeep sets a running timer to the distant future, and leaves a disabled timer disabled.
	policyKeep
	// policyExpired sets the timer to 0, so that the wait has already ended.
	policyExpired
	// policyTimestamp is for the time of a past event, which it caps at the current time.
	policyTimestamp
)

// timerPolicies specifies how each timer is normalized. Lease grants and leases are always treated
// as expired, so the explorer does not check them (see the package comment). A Renew therefore never
// finds a grant to extend.
var timerPolicies = [wordPromotionSince]timerPolicy{
	wordProbe: policyNever, wordNotice: policyKeep, wordCarriedUntil: policyLater, wordBump: policyLater, wordFetch: policyKeep,
	wordCampaign: policyLater, wordAbstain: policyExpired, wordRetry: policyLater, wordElectionDeadline: policyLater, wordReadySince: policyNever,
	wordLagBackoff: policyExpired, wordLag: policyLater, // a master may step down at any time anyway
	wordHandUntil: policyLater, wordHandPush: policyLater, wordHandNotBefore: policyExpired,
	wordReleaseAt: policyLater, wordReleaseUntil: policyLater,
	wordGrantEnd: policyExpired, wordQuarantineEnd: policyExpired, wordLeaseEnd: policyExpired,
	wordBeat: policyLater, wordStepDown: policyLater, wordFreezePoint: policyExpired,
	wordRepairAsk: policyExpired, wordUndecided: policyExpired,
	wordDamage: policyExpired, wordSeenMasterUntil: policyExpired, wordLeap: policyExpired, wordReport: policyLater,
}

// normalizeTimers rewrites the output of core.Node.AppendTimers in place into a canonical form, so
// that states that behave identically have identical bytes.
func normalizeTimers(timers []byte, nodes int) {
	put := func(word int, v core.Time) { binary.LittleEndian.PutUint64(timers[8*word:], uint64(v)) }
	get := func(word int) core.Time { return core.Time(binary.LittleEndian.Uint64(timers[8*word:])) }
	put(wordJitter, 0)
	put(wordNow, frozenNow)
	for word := wordProbe; word < wordPromotionSince; word++ {
		put(word, timerPolicies[word].of(get(word)))
	}
	for word := wordPromotionSince; word < wordRounds; word++ {
		put(word, 0)
	}
	words := len(timers) / 8
	for word := wordLists; word < words; word++ {
		put(word, policyTimestamp.of(get(word)))
	}
	// Make every proposal older than any heartbeat.
	for word := wordLists; word < words-(wordsPerPeer+1)*nodes; word++ {
		put(word, min(get(word), frozenNow-1))
	}
	// Clear the per-peer timestamps, as if no response were outstanding and no peer had been seen
	// recently.
	for word := words - wordsPerPeer*nodes; word < words; word++ {
		put(word, 0)
	}
}

func (r timerPolicy) of(t core.Time) core.Time {
	switch r {
	case policyNever:
		return core.Never
	case policyKeep:
		if t == core.Never {
			return core.Never
		}
		return later
	case policyExpired:
		return 0
	case policyTimestamp:
		return min(t, frozenNow)
	case policyLater:
		return later
	default:
		panic("explore: unknown timer policy")
	}
}

// alarm is a timer that the explorer can fire. Its name appears in counterexample files.
type alarm struct {
	name string
	word int
}

// alarms lists the timers that the explorer fires. The remaining timers only cause retransmissions,
// which add nothing because the network retains all messages.
var alarms = [...]alarm{
	{"stands for election", wordCampaign},
	{"ends its try", wordElectionDeadline},
	{"tells its commit index", wordNotice},
	{"raises its ballot", wordBump},
	{"gives up its mastership", wordStepDown},
	{"asks the next node for entries", wordFetch},
	{"sends a heartbeat", wordBeat},
	{"ends its wait for a successor", wordHandUntil},
	{"reports that it has no vote", wordReport},
}

// withTimerDue returns a copy of timers in which the timer at the given word has expired.
func withTimerDue(timers []byte, word int) []byte {
	due := append([]byte(nil), timers...)
	binary.LittleEndian.PutUint64(due[8*word:], 0)
	return due
}
