// Command archcheck checks the repository against its architecture. Run it in the root directory;
// "make lint" does so. It prints one line for each violation and exits with status 1 if there is any.
//
// Each rule is a row of a table that also gives its reason, and the tests show that each rule can
// fail. The rules are in these files:
//
//	imports.go    which package may import which; start here
//	bans.go       constructs that would make the simulated code nondeterministic
//	packages.go   package comments, and the location of main packages
//	citations.go  files, directories, tests, make targets and links that the text refers to
//	limits.go     each limit in the documentation has a test
//	words.go      text that must not be committed
//
// A line that has a good reason to break a rule carries this comment, on the line or above it:
//
//	//archcheck:allow RULE because REASON
package main
