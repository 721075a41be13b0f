package hedgerow_test

import (
	"context"
	"errors"
	"fmt"
	"log"
	"time"

	"hedgerow"
)

type Game struct {
	Player string `json:"player"`
}

func move(ctx context.Context, game *Game, data []byte, step *hedgerow.Step) ([]byte, error) {
	if string(data) != game.Player {
		return nil, hedgerow.Reject("not_your_turn", "wait")
	}
	return nil, nextTurn(ctx, game, step)
}

func nextTurn(_ context.Context, game *Game, step *hedgerow.Step) error {
	game.Player = map[string]string{"x": "o", "o": "x"}[game.Player]
	step.SetAlarm(20 * time.Second)
	return nil
}

// A turn ends with its player's move, or after 20 seconds. The node runs with --state-prefix games/.
func ExampleKeyState() {
	ctx := context.Background()
	node, err := hedgerow.Attach(ctx, "http://127.0.0.1:9090", hedgerow.AttachConfig{KeyStates: hedgerow.KeyStates{
		"games/": hedgerow.KeyState[Game]{Initial: Game{Player: "x"}, OnMessage: move, OnAlarm: nextTurn},
	}})
	if err != nil {
		log.Fatal(err)
	}
	defer node.Close()

	var failure *hedgerow.Error
	if _, err := node.SendToOwner(ctx, "games/7", []byte("o")); errors.Is(err, hedgerow.ErrRejected) && errors.As(err, &failure) {
		fmt.Println(failure.Rejection.Code) // not_your_turn
	} else if err != nil {
		log.Print(err)
	}
}
