"""The points at which the core's account rules call the extras. They work like those of `booking/hooks`."""
