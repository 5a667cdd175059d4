package wire

import "fmt"

// Magic is the magic number in the connection prologue and in the first word of every command. The
// prologue must contain exactly this value. As in the OCaml Arakoon, a command word is valid as
// long as every bit of Magic is set in it.
const Magic uint32 = 0xb1ff0000

// Version is the version number sent in the prologue. No other version of the client protocol
// exists.
const Version int32 = 1

// Op is the opcode of a command.
type Op uint16

// Opcodes of all known commands. Those from OpChangeUser onwards are extensions that the OCaml Arakoon
// does not support.
const (
	OpPing                   Op = 0x01
	OpWhoMaster              Op = 0x02
	OpExists                 Op = 0x07
	OpGet                    Op = 0x08
	OpSet                    Op = 0x09
	OpDelete                 Op = 0x0a
	OpRange                  Op = 0x0b
	OpPrefixKeys             Op = 0x0c
	OpTestAndSet             Op = 0x0d
	OpLastEntries            Op = 0x0e
	OpRangeEntries           Op = 0x0f
	OpSequence               Op = 0x10
	OpMultiGet               Op = 0x11
	OpExpectProgressPossible Op = 0x12
	OpStatistics             Op = 0x13
	OpCollapseTLogs          Op = 0x14
	OpUserFunction           Op = 0x15
	OpAssert                 Op = 0x16
	OpSetInterval            Op = 0x17
	OpGetRouting             Op = 0x18
	OpSetRouting             Op = 0x19
	OpGetKeyCount            Op = 0x1a
	OpGetDB                  Op = 0x1b
	OpConfirm                Op = 0x1c
	OpGetFringe              Op = 0x1d
	OpGetInterval            Op = 0x1e
	OpSetNurseryCfg          Op = 0x1f
	OpGetNurseryCfg          Op = 0x20
	OpSetRoutingDelta        Op = 0x21
	OpMigrateRange           Op = 0x22
	OpRevRangeEntries        Op = 0x23
	OpSyncedSequence         Op = 0x24
	OpOptDB                  Op = 0x25
	OpDefragDB               Op = 0x26
	OpDeletePrefix           Op = 0x27
	OpVersion                Op = 0x28
	OpAssertExists           Op = 0x29
	OpDropMaster             Op = 0x30
	OpMultiGetOption         Op = 0x31
	OpCurrentState           Op = 0x32
	OpReplace                Op = 0x33
	OpLastEntries2           Op = 0x40
	OpNop                    Op = 0x41
	OpFlushStore             Op = 0x42
	OpGetTxID                Op = 0x43
	OpCopyDBToHead           Op = 0x44
	OpUserHook               Op = 0x45
	OpLastEntries3           Op = 0x46

	// Opcode 0x5f was used before release 0.2.0.
	OpChangeUser      Op = 0x60 // changes a user or its roles
	OpListUsers       Op = 0x61
	OpEnableFeature   Op = 0x62 // enables an optional cluster feature
	OpListFeatures    Op = 0x63
	OpListLeaseOwners Op = 0x64
	OpLoad            Op = 0x66 // records a bulk load, or writes its etcd keys
	OpMVCCQuery       Op = 0x67
	OpWatch           Op = 0x68 // streams the changes under a prefix
	OpCreateBackup    Op = 0x69 // streams a full backup
	OpCopyStore       Op = 0x6a // like GET_DB, but with a choice of consistency

	// OpEnd is one more than the highest opcode.
	OpEnd = OpCopyStore + 1
)

// String returns the name of the command as used in the Arakoon documentation, such as
// "TEST_AND_SET".
func (o Op) String() string {
	if l := layoutOf(o); l != nil {
		return l.name
	}
	return fmt.Sprintf("OP_%x", uint16(o))
}

// Supported reports whether this implementation serves the command. A command that is known but
// unsupported is rejected with CodeNotSupported as soon as its opcode is read.
func (o Op) Supported() bool {
	l := layoutOf(o)
	return l != nil && l.served
}

// field identifies the wire type of a command argument.
type field uint8

const (
	fieldString      field = iota
	fieldOption            // an optional string
	fieldBool              // one byte, 0 or 1
	fieldInt32             // a 32-bit integer
	fieldConsistency       // one byte (0, 1 or 2), where 2 is followed by a log index
	fieldStrings           // a list of strings
)

// layout describes the wire format of a command and how malformed input is handled.
type layout struct {
	name   string
	served bool
	// reportsMalformed is true if the server sends an error response for a malformed field before
	// closing the connection, and false if it closes silently. The difference mirrors the OCaml
	// Arakoon, which parses only some commands inside its error handler.
	reportsMalformed bool
	fields           []field
}

var rangeFields = []field{fieldConsistency, fieldOption, fieldBool, fieldOption, fieldBool, fieldInt32}

// layouts describes every known command. Unsupported commands have no field list, because their
// fields are never read.
var layouts = map[Op]*layout{
	OpPing:                   {"PING", true, true, []field{fieldString, fieldString}},
	OpWhoMaster:              {"WHO_MASTER", true, true, nil},
	OpExists:                 {"EXISTS", true, false, []field{fieldConsistency, fieldString}},
	OpGet:                    {"GET", true, false, []field{fieldConsistency, fieldString}},
	OpSet:                    {"SET", true, false, []field{fieldString, fieldString}},
	OpDelete:                 {"DELETE", true, false, []field{fieldString}},
	OpRange:                  {"RANGE", true, false, rangeFields},
	OpPrefixKeys:             {"PREFIX_KEYS", true, false, []field{fieldConsistency, fieldString, fieldInt32}},
	OpTestAndSet:             {"TEST_AND_SET", true, true, []field{fieldString, fieldOption, fieldOption}},
	OpRangeEntries:           {"RANGE_ENTRIES", true, false, rangeFields},
	OpSequence:               {"SEQUENCE", true, true, []field{fieldString}},
	OpMultiGet:               {"MULTI_GET", true, false, []field{fieldConsistency, fieldStrings}},
	OpExpectProgressPossible: {"EXPECT_PROGRESS_POSSIBLE", true, true, nil},
	OpStatistics:             {"STATISTICS", true, true, nil},
	OpUserFunction:           {"USER_FUNCTION", true, false, []field{fieldString, fieldOption}},
	OpAssert:                 {"ASSERT", true, false, []field{fieldConsistency, fieldString, fieldOption}},
	OpGetKeyCount:            {"GET_KEY_COUNT", true, true, nil},
	OpConfirm:                {"CONFIRM", true, false, []field{fieldString, fieldString}},
	OpRevRangeEntries:        {"REV_RANGE_ENTRIES", true, false, rangeFields},
	OpSyncedSequence:         {"SYNCED_SEQUENCE", true, true, []field{fieldString}},
	OpDeletePrefix:           {"DELETE_PREFIX", true, true, []field{fieldString}},
	OpVersion:                {"VERSION", true, true, nil},
	OpAssertExists:           {"ASSERT_EXISTS", true, false, []field{fieldConsistency, fieldString}},
	OpDropMaster:             {"DROP_MASTER", true, true, nil},
	OpMultiGetOption:         {"MULTI_GET_OPTION", true, false, []field{fieldConsistency, fieldStrings}},
	OpCurrentState:           {"CURRENT_STATE", true, true, nil},
	OpReplace:                {"REPLACE", true, true, []field{fieldString, fieldOption}},
	OpNop:                    {"NOP", true, true, nil},
	OpFlushStore:             {"FLUSH_STORE", true, true, nil},
	OpGetTxID:                {"GET_TXID", true, true, nil},
	OpCollapseTLogs:          {"COLLAPSE_TLOGS", true, false, []field{fieldInt32}},
	OpCopyDBToHead:           {"COPY_DB_TO_HEAD", true, false, []field{fieldInt32}},
	OpGetDB:                  {"GET_DB", true, true, nil},
	OpOptDB:                  {"OPT_DB", true, true, nil},
	OpDefragDB:               {"DEFRAG_DB", true, true, nil},
	OpUserHook:               {"USER_HOOK", true, false, []field{fieldConsistency, fieldString}},
	OpGetRouting:             {"GET_ROUTING", true, true, nil},
	OpGetInterval:            {"GET_INTERVAL", true, true, nil},
	OpGetNurseryCfg:          {"GET_NURSERY_CFG", true, true, nil},
	OpChangeUser:             {"CHANGE_USER", true, true, []field{fieldString}},
	OpListUsers:              {"LIST_USERS", true, true, []field{fieldConsistency}},
	OpEnableFeature:          {"ENABLE_FEATURE", true, true, []field{fieldString}},
	OpListLeaseOwners:        {"LIST_LEASE_OWNERS", true, true, []field{fieldConsistency}},
	OpListFeatures:           {"LIST_FEATURES", true, true, []field{fieldConsistency}},
	OpLoad:                   {"LOAD", true, true, []field{fieldString}},
	OpMVCCQuery:              {"MVCC_QUERY", true, true, []field{fieldConsistency, fieldString}},
	OpWatch:                  {"WATCH", true, true, []field{fieldString, fieldString}},
	OpCreateBackup:           {"CREATE_BACKUP", true, true, []field{fieldConsistency, fieldInt32}},
	OpCopyStore:              {"COPY_STORE", true, true, []field{fieldConsistency, fieldInt32, fieldBool, fieldBool}},

	OpLastEntries:     {name: "LAST_ENTRIES"},
	OpSetInterval:     {name: "SET_INTERVAL"},
	OpSetRouting:      {name: "SET_ROUTING"},
	OpGetFringe:       {name: "GET_FRINGE"},
	OpSetNurseryCfg:   {name: "SET_NURSERY_CFG"},
	OpSetRoutingDelta: {name: "SET_ROUTING_DELTA"},
	OpMigrateRange:    {name: "MIGRATE_RANGE"},
	OpLastEntries2:    {name: "LAST_ENTRIES2"},
	OpLastEntries3:    {name: "LAST_ENTRIES3"},
}

// byOp holds the contents of layouts in an array indexed by opcode, to avoid a map lookup for every
// command.
var byOp = func() (a [OpEnd]*layout) {
	for op, l := range layouts { // order does not matter: each entry has its own index
		a[op] = l
	}
	return a
}()

func layoutOf(o Op) *layout {
	if int(o) >= len(byOp) {
		return nil
	}
	return byOp[o]
}
