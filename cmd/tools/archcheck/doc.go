// Command archcheck verifies that the repository follows its architectural rules. Run it in the
// root directory, or use "make lint". It prints one line for each violation and exits with status 1
// if there are any.
//
// Most rules are rows of a table that also gives the reason for the rule. The tests verify that
// each rule can fail. The rules are in these files:
//
//	imports.go    allowed dependencies between the layers of packages; start here
//	modules.go    allowed third-party modules
//	bans.go       constructs that would make the simulated code nondeterministic
//	advice.go     advice for operators stays out of core
//	commands.go   how commands load the configuration and write files
//	packages.go   package comments, and the location of main packages
//	citations.go  references to files, directories, tests, make targets and headings
//	limits.go     each limit in the documentation has a test
//	words.go      text that must not be committed, and words that are reserved for one meaning
//
// To exempt a line from a rule, add this comment on that line or on the line above:
//
//	//archcheck:allow RULE because REASON
package main
