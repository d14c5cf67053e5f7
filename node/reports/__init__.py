"""The arithmetic of the reports: occupancy, booked time, and the settings that a space had in the past."""
