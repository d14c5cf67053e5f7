"""Prints what happens during a run."""

import time


def say(began: float, text: str) -> None:
    """Print an event with the minutes and seconds since the monotonic time `began`."""
    minutes, seconds = divmod(int(time.monotonic() - began), 60)
    print(f"{minutes}:{seconds:02}  {text}", flush=True)
