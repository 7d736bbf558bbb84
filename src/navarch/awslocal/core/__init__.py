"""The box itself: it reads requests, asks the parts, runs moto, and keeps what moto knows."""
