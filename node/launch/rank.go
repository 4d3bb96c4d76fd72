package launch

import (
	"cmp"
	"fmt"
	"os"
	"regexp"
	"strconv"
	"strings"

	"parley/internal/param"
)

// Rank is one of the processes that a scheduler has started with the same command.
type Rank struct {
	Number, Size int    // Number counts from 0, and Size is the number of ranks
	Host, Port   string // where rank 0 listens; Host is empty if the launcher does not tell it
	step         string // the job and the step in Slurm; empty elsewhere
	givenPort    bool   // the user or the launcher has chosen Port
}

const (
	maxRanks    = 1 << 16
	defaultPort = 7700
	// Each step in Slurm and each torchrun gets one of these ports, so that jobs can share a machine. Linux does not
	// assign them to outgoing connections.
	firstDerivedPort, derivedPorts = 20000, 10000
	// searchedPorts bounds the ports of a range on which the ranks look for rank 0.
	searchedPorts = 16
)

// RankOf reads a process's rank from its environment. RANK, WORLD_SIZE, MASTER_ADDR and MASTER_PORT take precedence over
// the variables of Kubeflow, AWS Batch, Open MPI, Kubernetes and Slurm, in this order.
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
	r.Size = number(1, maxRanks, "WORLD_SIZE", "PET_NNODES", "AWS_BATCH_JOB_NUM_NODES", "OMPI_COMM_WORLD_SIZE",
		"SLURM_STEP_NUM_TASKS")
	if r.Size < 0 && err == nil {
		if getenv("SLURM_JOB_ID") != "" {
			return r, param.Errorf(param.Invalid, "env://: this process is in a Slurm job, but is not a task of a step: start it with srun")
		}
		return r, missingVariable("WORLD_SIZE")
	}
	r.Number = number(0, r.Size-1, "RANK", "PET_NODE_RANK", "AWS_BATCH_JOB_NODE_INDEX", "OMPI_COMM_WORLD_RANK",
		"JOB_COMPLETION_INDEX", "SLURM_PROCID")
	batch, mpi := getenv("AWS_BATCH_JOB_NODE_INDEX") != "", getenv("OMPI_COMM_WORLD_RANK") != ""
	if batch && getenv("RANK") == "" && err == nil { // only the main node's address is known, so that is rank 0
		r.Number = (r.Number + r.Size - max(0, number(0, r.Size-1, "AWS_BATCH_JOB_MAIN_NODE_INDEX"))) % r.Size
	}
	port := number(1, 65535, "MASTER_PORT", "PET_MASTER_PORT")
	r.givenPort = port > 0
	// torchrun listens on that port itself, and another torchrun often has the next one.
	if r.givenPort && getenv("TORCHELASTIC_USE_AGENT_STORE") == "True" {
		port, r.givenPort = firstDerivedPort+(port+derivedPorts/2)%derivedPorts, false
	}
	nodes := getenv("SLURM_STEP_NODELIST")
	if job := number(0, 1<<40, "SLURM_JOB_ID"); job >= 0 {
		step := max(0, number(0, 1<<40, "SLURM_STEP_ID"))
		if mpi { // mpirun starts a step only for the nodes other than its own
			step, nodes = 0, ""
		}
		r.step = fmt.Sprintf("%d.%d", job, step)
		if port < 0 { // the large odd factor keeps a job's steps away from the ports of the next jobs
			port = firstDerivedPort + (job+step*3571)%derivedPorts
		}
	}
	if port < 0 {
		port = defaultPort
	}
	host := cmp.Or(getenv("MASTER_ADDR"), getenv("PET_MASTER_ADDR"),
		getenv("AWS_BATCH_JOB_MAIN_NODE_PRIVATE_IPV4_ADDRESS"), firstNode(nodes))
	r.Host, r.Port = strings.Trim(host, "[]"), strconv.Itoa(port)
	switch {
	case err != nil:
	case r.Number < 0:
		err = missingVariable("RANK")
	case r.Host == "" && !batch && !mpi:
		err = missingVariable("MASTER_ADDR")
	case strings.Count(r.Host, ":") == 1:
		err = param.Errorf(param.Invalid, "env://: MASTER_ADDR=%s has a port: give that in MASTER_PORT", r.Host)
	}
	return r, err
}

func missingVariable(name string) error {
	return param.Errorf(param.Invalid, "env://: %s is not set: start the command with srun, mpirun or torchrun, "+
		"or give each process RANK, WORLD_SIZE, MASTER_ADDR and MASTER_PORT", name)
}

// firstNode returns the first name in a node list of Slurm, such as rack1-07 for rack[1-2]-[07-09,11],login.
func firstNode(list string) string {
	first, _, _ := strings.Cut(regexp.MustCompile(`\[(\d+)[^\]]*\]`).ReplaceAllString(list, "$1"), ",")
	return first
}

// ports returns the ports of which rank 0 takes the first that is free. Launches share a range, so it has a choice
// there, unless it was given a port in the range.
func (r Rank) ports(allowed Ports) []string {
	port, _ := strconv.Atoi(r.Port)
	if allowed == (Ports{}) || r.givenPort && allowed.First <= port && port <= allowed.Last {
		return []string{r.Port}
	}
	ports := allowed.from(port)
	return ports[:min(len(ports), searchedPorts)]
}

// checkPeer checks that another rank's number and size fit this launch.
func (r Rank) checkPeer(number, size int) error {
	if size != r.Size || number >= r.Size {
		return param.Errorf(param.Invalid, "it counts %d ranks, but %v counts %d: give all ranks the same WORLD_SIZE",
			size, r, r.Size)
	}
	return nil
}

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
