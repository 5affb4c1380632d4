import time


def eventually(read, holds=bool):
    """Return the first result of `read` that satisfies the condition."""
    deadline = time.monotonic() + 120
    pause = 0.02
    while not holds(value := read()):
        assert time.monotonic() < deadline, f"the last value was {value!r}"
        time.sleep(pause)
        # On a busy machine, frequent requests would slow down the process that is awaited.
        pause = min(pause * 1.5, 0.25)
    return value
