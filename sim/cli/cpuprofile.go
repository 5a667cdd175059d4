package cli

import (
	"os"
	"runtime/pprof"
)

// cpuProfile writes a CPU profile of the current process for "go tool pprof". For the fuzz command
// this covers only the parent process, which runs no simulations. To profile simulations, use the
// run, replay or worker command.
type cpuProfile struct{ file *os.File }

// start begins profiling into the named file. It does nothing if name is empty.
func (p *cpuProfile) start(name string) error {
	if name == "" {
		return nil
	}
	f, err := os.Create(name)
	if err != nil {
		return err
	}
	p.file = f
	return pprof.StartCPUProfile(f)
}

func (p *cpuProfile) stop() error {
	if p.file == nil {
		return nil
	}
	pprof.StopCPUProfile()
	return p.file.Close()
}
