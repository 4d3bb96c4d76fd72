package postgres

import (
	"net"
	"strings"
	"testing"

	"github.com/jackc/pgx/v5/pgproto3"

	"parley/datashard/connector/store"
	"parley/internal/job"
)

// askForPassword is a server without TLS that asks for the password in clear text. It returns what it has got.
func askForPassword(l net.Listener) (password string) {
	for {
		conn, err := l.Accept()
		if err != nil {
			return password
		}
		b := pgproto3.NewBackend(conn, conn)
		switch start, _ := b.ReceiveStartupMessage(); start.(type) {
		case *pgproto3.SSLRequest:
			_, _ = conn.Write([]byte("N"))
		case *pgproto3.StartupMessage:
			b.Send(&pgproto3.AuthenticationCleartextPassword{})
			_ = b.Flush()
			reply, _ := b.Receive()
			if m, ok := reply.(*pgproto3.PasswordMessage); ok {
				password = m.Password
			}
		}
		conn.Close()
	}
}

func TestPasswordIsNotSentAfterAFallback(t *testing.T) {
	for mode, want := range map[string]string{"prefer": "", "disable": "secret"} {
		l, err := net.Listen("tcp", "127.0.0.1:0")
		if err != nil {
			t.Fatal(err)
		}
		got := make(chan string)
		go func() { got <- askForPassword(l) }()
		_, err = Open(t.Context(), store.Request{URL: job.Location("postgres://ann:secret@" + l.Addr().String() + "/shop?sslmode=" + mode)})
		l.Close()
		if password := <-got; password != want || err == nil || strings.Contains(err.Error(), "sslmode=disable") != (want == "") {
			t.Errorf("%s: the server has got %q: %v", mode, password, err)
		}
	}
}
