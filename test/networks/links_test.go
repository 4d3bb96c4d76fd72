//go:build linux

package networks

import (
	"fmt"
	"net"
	"os"
	"strings"
	"syscall"
	"time"
	"unsafe"
)

// packetLoss drops one in a hundred packets between all hosts, at random.
type packetLoss struct{}

func (packetLoss) begin(c *cluster) {
	c.filter("counter name seen numgen random mod 100 0 counter name hit drop")
}

func (packetLoss) prove(c *cluster) {
	// Of so many packets 20 are lost on average, and a count outside of the bounds has a chance of one in a million.
	c.await("2,000 packets", patience, func() bool { return c.packets("seen") >= 2000 })
	hit := c.packets("hit")
	seen := c.packets("seen")
	if share := float64(hit) / float64(seen); share < 0.001 || share > 0.025 {
		c.t.Fatalf("%d of %d packets were lost, want about 1%%", hit, seen)
	}
	c.t.Logf("%d of %d packets were lost", hit, seen)
}

// delay holds up every packet between hosts, in each direction. Not every kernel has tc-netem, so the router sends the
// packets through a TUN device, and the test writes them back later.
type delay time.Duration

func (d delay) begin(c *cluster) {
	device := c.router.openTUN("delay")
	go forwardLate(device, time.Duration(d))
	commands := []string{"link set delay txqueuelen 10000 up", "route add default dev delay table 100"}
	for _, h := range c.hosts {
		commands = append(commands, "rule add iif "+h.link()+" table 100")
	}
	c.router.ip(commands...)
}

func (d delay) prove(c *cluster) {
	conn, err := c.host(trainer).dial(net.JoinHostPort(c.host(server).ipv4, echoPort), patience)
	check(c.t, err)
	defer conn.Close()
	fastest := patience
	for range 5 {
		began := time.Now()
		check(c.t, echo(conn, 1))
		fastest = min(fastest, time.Since(began))
	}
	if want := 2 * time.Duration(d); fastest < want || fastest > 2*want {
		c.t.Fatalf("a round trip takes %v, want about %v", fastest, want)
	}
	c.t.Logf("a round trip takes %v", fastest)
}

// openTUN creates a device whose packets are read from and written to the file.
func (n *namespace) openTUN(name string) *os.File {
	var request struct { // struct ifreq
		name  [syscall.IFNAMSIZ]byte
		flags uint16
		_     [22]byte
	}
	copy(request.name[:], name)
	request.flags = syscall.IFF_TUN | syscall.IFF_NO_PI
	var fd int
	n.do(func() (err error) {
		fd, err = syscall.Open("/dev/net/tun", syscall.O_RDWR|syscall.O_NONBLOCK|syscall.O_CLOEXEC, 0)
		return err
	})
	_, _, errno := syscall.Syscall(syscall.SYS_IOCTL, uintptr(fd), syscall.TUNSETIFF, uintptr(unsafe.Pointer(&request)))
	device := os.NewFile(uintptr(fd), name)
	n.t.Cleanup(func() { device.Close() })
	if errno != 0 {
		n.t.Fatalf("create a TUN device: %v", errno)
	}
	return device
}

// forwardLate writes each packet of a device back to it after a delay, in order, until the device is closed.
func forwardLate(device *os.File, delay time.Duration) {
	type packet struct {
		data []byte
		due  time.Time
	}
	queue := make(chan packet, 10000) // far more than the job has in flight
	defer close(queue)
	go func() {
		for p := range queue {
			time.Sleep(time.Until(p.due))
			device.Write(p.data)
		}
	}()
	for {
		data := make([]byte, 1500)
		size, err := device.Read(data)
		if err != nil {
			return
		}
		queue <- packet{data[:size], time.Now().Add(delay)}
	}
}

// forgetfulNAT gives every host a public address that the router translates, as a cloud does. The router forgets a
// connection that is idle for this long, and silently drops its later packets.
type forgetfulNAT time.Duration

// translate sets up the addresses. Nothing is forgotten until begin.
func (forgetfulNAT) translate(c *cluster) {
	commands := []string{
		"add chain inet test inbound { type nat hook prerouting priority -100; }",
		"add chain inet test outbound { type nat hook postrouting priority 100; }",
		"add rule inet test track ct state invalid counter name hit drop",
	}
	for _, h := range c.hosts {
		h.public = strings.Replace(h.ipv4, "10.9.", "10.99.", 1)
		commands = append(commands,
			fmt.Sprintf("add rule inet test inbound ip daddr %s dnat ip to %s", h.public, h.ipv4),
			fmt.Sprintf("add rule inet test outbound ip saddr %s snat ip to %s random", h.ipv4, h.public))
	}
	c.router.nft(commands...)
	c.filter("ct status & dnat == 0 drop")                       // private addresses are not routed
	c.router.sysctl("net/netfilter/nf_conntrack_tcp_loose", "0") // only a SYN begins a connection
}

func (n forgetfulNAT) begin(c *cluster) {
	seconds := fmt.Sprint(time.Duration(n).Seconds())
	for _, timeout := range []string{"tcp_timeout_established", "udp_timeout", "udp_timeout_stream"} {
		c.router.sysctl("net/netfilter/nf_conntrack_"+timeout, seconds)
	}
}

func (n forgetfulNAT) prove(c *cluster) {
	conn, err := c.user.dial(net.JoinHostPort(c.host(server).public, echoPort), patience)
	check(c.t, err)
	defer conn.Close()
	check(c.t, echo(conn, 1))
	time.Sleep(time.Duration(n) + time.Second) // the length of the silence is the subject
	if echo(conn, 1) == nil {
		c.t.Fatal("the NAT is not in force: it remembers an idle connection")
	}
	c.requireHits()
}
