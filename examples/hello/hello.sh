#!/bin/sh
# Answers every request for /. Change it, build again, and restart the Deployment.
printf 'Content-Type: text/plain\r\n\r\n'
echo "$GREETING from $(hostname)"
