FROM python:3.13-alpine
COPY server.py /server.py
USER 65534
EXPOSE 8080
CMD ["python3", "-u", "/server.py"]
