"""The figures that the performance page shows, by table, in an operator's words. The benchmark prints all the others."""

TABLES = {
    "office": {
        "office.steady.p99": "At the fixed rate: p99, ms",
        "office.1000.rate": "Without pauses: requests a second",
        "office.pages.p99": "1,000 open pages on two nodes, and 100 other requests a second: p99, ms",
        "office.bell.growth": "The bell in an office ten times the size: × the CPU time",
        "office.feed.cpu": "A calendar feed of 200 desks and 90 days: CPU time, ms",
        "office.feed.p99": "Bookings while that feed is read without a pause: p99, ms",
        "rush.seconds": "1,000 people ask for 200 desks within a second: last answer, s",
        "logins.seconds": "500 people behind one address log in at once: last answer, s",
    },
    "delivery": {
        "delivery.webhook.rate": "Sustained bookings a second, with a webhook",
        "delivery.both.rate": "Sustained bookings a second, with a webhook and an email each",
    },
    "demanding": {
        "heavy.steady.p99": "TLS, 2,000 event streams, a backup and yearly reports together: p99, ms",
        "heavy.steady.lag": "The same: longest delay of an event, s",
        "heavy.report": "The same: slowest yearly report with its retries, s",
        "crowd.answered": "Expensive reads answered under threefold overload, % of capacity",
        "flood.p99": "One caller keeps 100 expensive reads on the leader: p99, ms",
        "writes.member.p99": "With 100 seats, one member books and cancels 480 dates at a time: p99, ms",
    },
}
