package custom

import (
	"errors"
	"fmt"
	"io"
	"io/fs"
	"math/rand/v2"
	"os"

	"parley/internal/usermodel/message"
)

// Serve answers Parley's requests with a model, and ends the program when Parley is done. It does not return.
//
// What the program prints goes to Parley's log. A program that Parley has not started says so, and exits with status 2.
func Serve(model Model) {
	requests := os.NewFile(message.RequestFD, "requests")
	replies := os.NewFile(message.ReplyFD, "replies")
	if !isPipe(requests) || !isPipe(replies) {
		fmt.Fprintf(os.Stderr, "%s is a model for Parley: name it in model.command of a job, and run parley train\n", os.Args[0])
		os.Exit(2)
	}
	keepFromChildren(message.RequestFD)
	keepFromChildren(message.ReplyFD)
	if err := serve(model, requests, replies); err != nil {
		fmt.Fprintln(os.Stderr, err)
		os.Exit(1)
	}
	os.Exit(0)
}

func isPipe(f *os.File) bool {
	info, err := f.Stat()
	return err == nil && info.Mode()&fs.ModeNamedPipe != 0
}

// server answers the requests of one process.
type server struct {
	model  Model
	reader *message.Reader
	state  *state // nil until the model is described
}

// serve returns nil at the end of the requests.
func serve(model Model, requests io.Reader, replies io.Writer) error {
	s := &server{model: model, reader: message.NewReader(requests)}
	writer := message.NewWriter(replies)
	for {
		request, err := s.reader.Next()
		if errors.Is(err, io.EOF) {
			return nil
		}
		if err != nil {
			return fmt.Errorf("read Parley's request: %w", err)
		}
		reply := message.Header{Type: message.Result}
		var body message.Body
		if err := catch(func() error { return s.answer(request, &reply, &body) }); err != nil {
			reply = message.Header{Type: message.Error, Error: fmt.Sprintf("%.8000s", err.Error())}
			body = message.Body{}
		}
		if err := writer.Write(reply, body); err != nil {
			return fmt.Errorf("reply to Parley: %w", err)
		}
	}
}

func (s *server) answer(request *message.Header, reply *message.Header, body *message.Body) error {
	switch {
	case request.Type == message.Start:
		return s.start(request, reply)
	case s.state == nil:
		return fmt.Errorf("the request %q has come before the model was described", request.Type)
	case request.Type == message.Initial:
		s.state.addTensors(body)
		return nil
	case request.Type != message.Gradients && request.Type != message.Loss && request.Type != message.Outputs:
		return fmt.Errorf("the request %q is unknown: build the model with the version of Parley that runs it", request.Type)
	}
	batch, err := s.state.receive(s.reader, request)
	if err != nil {
		return err
	}
	if request.Type == message.Outputs {
		err = s.outputs(batch, body)
	} else {
		err = s.loss(batch, body)
	}
	if err != nil {
		return err
	}
	return s.state.checkFrozen()
}

func (s *server) start(request, reply *message.Header) error {
	setup := &Setup{Rand: newRand(request.Seed), Tables: request.Tables, Columns: request.Columns}
	description, err := s.model.Describe(setup)
	if err != nil {
		return fmt.Errorf("the model's Describe: %w", err)
	}
	s.state, err = newState(&description)
	if err != nil {
		return fmt.Errorf("the model's description: %w", err)
	}
	reply.Module = s.state.module
	reply.Runtime = description.runtime()
	return nil
}

func newRand(seed uint64) *rand.Rand { return rand.New(rand.NewPCG(seed, 0)) }

func (s *server) loss(batch *Batch, body *message.Body) error {
	training := batch.Training
	loss, err := s.model.Loss(batch)
	if err != nil {
		return fmt.Errorf("the model's Loss: %w", err)
	}
	message.Add(body, message.LossName, nil, []float64{loss})
	if !training {
		return nil
	}
	return s.state.addGradients(body)
}

func (s *server) outputs(batch *Batch, body *message.Body) error {
	rows := batch.Rows
	outputs, err := s.model.Outputs(batch)
	if err != nil {
		return fmt.Errorf("the model's Outputs: %w", err)
	}
	for _, out := range outputs {
		shape := append([]int{rows}, out.Shape...)
		if len(out.Values) != elements(shape) {
			return fmt.Errorf("the model's output %q has %d values, but %d rows of the shape %v need %d",
				out.Name, len(out.Values), rows, out.Shape, elements(shape))
		}
		message.Add(body, message.OutputPrefix+out.Name, wide(shape), out.Values)
	}
	_, err = body.Check()
	return err
}
