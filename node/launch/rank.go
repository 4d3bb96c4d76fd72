package launch

import (
	"cmp"
	"fmt"
	"net"
	"os"
	"regexp"
	"strconv"
	"strings"

	"parley/internal/param"
)

// Rank is one of the processes that a scheduler has started with the same command.
type Rank struct {
	Number, Size int    // Number counts from 0, and Size is the number of ranks
	Host, Port   string // where rank 0 listens
	step         string // the job and the step in Slurm; empty elsewhere
}

const (
	maxRanks    = 1 << 16
	defaultPort = 7700
	// Each step in Slurm gets one of these ports, so that jobs can share a machine. Linux does not assign them to
	// outgoing connections.
	firstSlurmPort, slurmPorts = 20000, 10000
)

// RankOf reads a process's rank from its environment. RANK, WORLD_SIZE, MASTER_ADDR and MASTER_PORT take precedence over
// the variables of Kubernetes and Slurm.
func RankOf(getenv func(string) string) (r Rank, err error) {
	number := func(least, most int, names ...string) int {
		for _, name := range names {
			if text := getenv(name); text != "" {
				n, bad := strconv.Atoi(strings.TrimSpace(text))
				if err == nil && (bad != nil || n < least || n > most) {
					err = param.Errorf(param.Invalid, "env://: %s=%s is not a number from %d to %d", name, text, least, most)
				}
				return n
			}
		}
		return -1
	}
	r.Size = number(1, maxRanks, "WORLD_SIZE", "SLURM_STEP_NUM_TASKS")
	if r.Size < 0 && err == nil {
		if getenv("SLURM_JOB_ID") != "" {
			return r, param.Errorf(param.Invalid, "env://: this process is in a Slurm job, but is not a task of a step: start it with srun")
		}
		return r, missingVariable("WORLD_SIZE")
	}
	r.Number = number(0, r.Size-1, "RANK", "JOB_COMPLETION_INDEX", "SLURM_PROCID")
	port := number(1, 65535, "MASTER_PORT")
	if job := number(0, 1<<40, "SLURM_JOB_ID"); job >= 0 {
		step := max(0, number(0, 1<<40, "SLURM_STEP_ID"))
		r.step = fmt.Sprintf("%d.%d", job, step)
		if port < 0 { // the large odd factor keeps a job's steps away from the ports of the next jobs
			port = firstSlurmPort + (job+step*3571)%slurmPorts
		}
	}
	if port < 0 {
		port = defaultPort
	}
	r.Host, r.Port = cmp.Or(strings.Trim(getenv("MASTER_ADDR"), "[]"), firstNode(getenv("SLURM_STEP_NODELIST"))), strconv.Itoa(port)
	switch {
	case err != nil:
	case r.Number < 0:
		err = missingVariable("RANK")
	case r.Host == "":
		err = missingVariable("MASTER_ADDR")
	case strings.Count(r.Host, ":") == 1:
		err = param.Errorf(param.Invalid, "env://: MASTER_ADDR=%s has a port: give that in MASTER_PORT", r.Host)
	}
	return r, err
}

func missingVariable(name string) error {
	return param.Errorf(param.Invalid, "env://: %s is not set: start the command with srun, or give each process RANK, WORLD_SIZE, MASTER_ADDR and MASTER_PORT", name)
}

// firstNode returns the first name in a node list of Slurm, such as rack1-07 for rack[1-2]-[07-09,11],login.
func firstNode(list string) string {
	first, _, _ := strings.Cut(regexp.MustCompile(`\[(\d+)[^\]]*\]`).ReplaceAllString(list, "$1"), ",")
	return first
}

// first returns the address of rank 0.
func (r Rank) first() string { return net.JoinHostPort(r.Host, r.Port) }

// cluster names the launch, so that the ranks of two launches with one secret do not trust each other.
func (r Rank) cluster() string { return strings.TrimSuffix(r.Port+"-"+r.step, "-") }

// name returns the name of the rank's node, which tells its machine and its number.
func (r Rank) name() string {
	host, _ := os.Hostname()
	return fmt.Sprintf("%s-rank%d", host, r.Number)
}

// String names the rank in messages.
func (r Rank) String() string {
	host, _ := os.Hostname()
	return fmt.Sprintf("rank %d on %s", r.Number, host)
}
