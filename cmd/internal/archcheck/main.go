package main

import (
	"fmt"
	"os"
)

// count says how many findings are of a rule.
func count(findings []finding, rule string) (n int) {
	for _, f := range findings {
		if f.Rule == rule {
			n++
		}
	}
	return n
}

func main() {
	findings, shapes, err := checkTree(".")
	if err != nil {
		fmt.Fprintln(os.Stderr, "tidy:", err)
		os.Exit(2)
	}
	for _, f := range findings {
		fmt.Println(f)
	}
	for _, dir := range []string{"sim", ""} { // the simulator, and all
		s := largestShape(shapes, dir)
		fmt.Printf("largest package of ./%s: %d files, %d in one dependency cycle, %d fields in one struct\n", dir, s.files, s.cycle, s.fields)
	}
	others := len(findings)
	for _, rule := range []string{"ambiguous", "fields", "who", "uncommented", "words", "citations"} {
		fmt.Printf("%s=%d ", rule, count(findings, rule))
		others -= count(findings, rule)
	}
	fmt.Printf("others=%d\n", others)
	if len(findings) > 0 {
		os.Exit(1)
	}
}
